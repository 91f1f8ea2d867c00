#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

#include "base/clock.hpp"

namespace troupe::actors {

/// Decides how many offers a pool may have at one crew, by the times of that crew's last jobs.
///
/// A *tiny* job takes less time than the messages about it. A crew with such jobs gets its offers
/// in bursts, so that they share frames, wake-ups and saves on their whole way.
///
/// Thread-safe. One of two notes at the same moment may be lost, which the next ones make up for.
class Prefetch {
 public:
  static constexpr base::Duration tiny_time = std::chrono::microseconds{200};
  /// A worker tells the time of one in so many tiny jobs, and of all others.
  static constexpr int tiny_jobs_a_sample = 16;

  /// A worker has told for how long a handler has run.
  void note_run(base::Duration ran);
  /// A job has ended so long after it was offered to the crew.
  void note_end(base::Duration time);
  /// The crew has given an offer back, or is lost.
  void note_return();

  /// With the one that the worker runs.
  [[nodiscard]] std::uint32_t offers_a_worker() const {
    return offers_.load(std::memory_order_relaxed);
  }
  /// So many of them are sent together. 0: each is sent as soon as it has a place.
  [[nodiscard]] std::uint32_t burst_a_worker() const;
  [[nodiscard]] bool has_tiny_jobs() const;

 private:
  std::atomic<std::uint32_t> offers_{1};
  /// Tiny jobs add to it, and the others take their time from it. So a few long jobs outweigh many
  /// tiny ones, but one thread that the kernel has put aside for a moment does not.
  std::atomic<base::Duration> credit_{};
};

}  // namespace troupe::actors
