#pragma once

#include <functional>
#include <vector>

#include "actors/scheduler/scheduler.hpp"
#include "base/mutex.hpp"

namespace troupe::node {

/// The queue of the cluster thread: functions from other threads, and system actors. A thread or a
/// simulation calls run().
///
/// post(), schedule() and set_waker() are thread-safe; run() is called by one thread at a time.
class ClusterLoop final : public actors::Scheduler {
 public:
  void post(std::function<void()> work);
  void schedule(actors::Runnable& runnable) override;
  /// Calls `waker` when work arrives and the queue was empty. Holds no lock then.
  void set_waker(std::function<void()> waker);

  /// Runs the queued work, up to a bound. Returns true if more is left.
  /// Begins no further round once `is_time_over`.
  bool run(const std::function<bool()>& is_time_over = nullptr);
  /// Drops all work. Call it before the objects that the work uses are destroyed.
  void clear();

 private:
  struct Work {
    actors::Runnable* runnable = nullptr;
    std::function<void()> function;
  };
  void push(Work work);

  base::Mutex mutex_;
  std::vector<Work> queue_ TROUPE_GUARDED_BY(mutex_);
  std::function<void()> waker_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node
