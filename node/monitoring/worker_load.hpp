#pragma once

#include <cstdint>

namespace troupe::node {

/// The load of a node's workers over the last seconds, from samples of their queues. A load is the
/// number of actors that run or wait for a worker, for each worker.
///
/// Not thread-safe.
class WorkerLoad {
 public:
  /// A second is overloaded from this mean on, if the workers were hardly ever free.
  static constexpr double overload = 1.4;

  void add_sample(double load);
  void begin_second();

  /// The mean of the last two seconds.
  [[nodiscard]] double recent() const { return (last_ + before_last_) / 2; }
  /// In a row, until the last one.
  [[nodiscard]] std::uint32_t overloaded_seconds() const { return overloaded_seconds_; }

 private:
  double sum_ = 0;
  std::uint32_t samples_ = 0;
  std::uint32_t full_samples_ = 0;
  double last_ = 0;
  double before_last_ = 0;
  std::uint32_t overloaded_seconds_ = 0;
};

}  // namespace troupe::node
