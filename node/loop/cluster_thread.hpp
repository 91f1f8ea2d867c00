#pragma once

#include <atomic>
#include <functional>
#include <thread>

#include "base/clock.hpp"
#include "base/wake_signal.hpp"

namespace troupe::node {

/// The cluster thread. Calls the step() of a node when it is due, or after wake().
///
/// wake() is thread-safe. It also works before start(), after stop() and inside a step. A wake()
/// during a step causes another step. Call start() and stop() from one thread. `clock` outlives
/// this.
class ClusterThread {
 public:
  /// Returns the latest time for the next step.
  using Step = std::function<base::TimePoint()>;

  ClusterThread(Step step, const base::Clock& clock);
  /// Stops.
  ~ClusterThread();
  ClusterThread(const ClusterThread&) = delete;
  ClusterThread& operator=(const ClusterThread&) = delete;

  /// Once.
  void start();
  /// Waits for the current step and ends the thread. Not to be called inside a step. May be called
  /// again.
  void stop();
  void wake();
  /// Whether the caller is inside a step. Thread-safe.
  [[nodiscard]] bool is_current() const { return id_ == std::this_thread::get_id(); }

 private:
  void run();

  const Step step_;
  const base::Clock& clock_;
  base::WakeSignal signal_;
  std::atomic<bool> is_stopping_ = false;
  std::atomic<std::thread::id> id_{std::thread::id{}};
  std::thread thread_;
};

}  // namespace troupe::node
