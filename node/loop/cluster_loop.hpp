#pragma once

#include <deque>
#include <functional>
#include <utility>

#include "actors/message/block_function.hpp"
#include "actors/scheduler/scheduler.hpp"
#include "base/mutex.hpp"

namespace troupe::node {

/// The queue of the cluster thread: functions from other threads, and system actors. A thread or a
/// simulation calls run().
///
/// Thread-safe, but run() is called by one thread at a time.
class ClusterLoop final : public actors::Scheduler {
 public:
  using Function = actors::BlockFunction<void()>;

  void post(Function work);
  /// For what keeps the node a member: events of links, pings, and answers of the store of names.
  /// It runs before all that post() has queued.
  void post_first(Function work);
  /// A callback for other threads, which posts `take` with copies of its arguments.
  template <class Take>
  [[nodiscard]] auto posting(Take take) {
    return [this, take = std::move(take)](auto... given) {
      post([take, ... kept = std::move(given)]() mutable { take(std::move(kept)...); });
    };
  }
  void schedule(actors::Runnable& runnable) override;
  /// Calls `waker` when work arrives and the queue was empty. Holds no lock then.
  void set_waker(std::function<void()> waker);

  /// Runs the queued work, up to a bound. Returns true if more is left. It asks `is_time_over` after
  /// every few pieces, and post_first() then has its turn.
  bool run(const std::function<bool()>& is_time_over = nullptr);
  /// Drops all work. Call it before the objects that the work uses are destroyed.
  void clear();

 private:
  struct Work {
    actors::Runnable* runnable = nullptr;
    Function function;
  };
  void push(Work work, bool is_first);

  base::Mutex mutex_;
  std::deque<Work> first_ TROUPE_GUARDED_BY(mutex_);
  std::deque<Work> queue_ TROUPE_GUARDED_BY(mutex_);
  std::function<void()> waker_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node
