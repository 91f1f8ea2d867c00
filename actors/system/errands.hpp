#pragma once

#include <functional>
#include <list>

#include "actors/scheduler/scheduler.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// Runs user functions that belong to no actor, such as the callback of Ask::then().
///
/// Thread-safe. Owns a function until it has run. Must outlive the scheduler's turns.
class Errands {
 public:
  explicit Errands(Scheduler& scheduler) : scheduler_(scheduler) {}

  /// Runs the function: at once if this thread runs an actor, otherwise soon, on a worker.
  /// Exceptions are logged.
  void run(std::function<void()> function) TROUPE_EXCLUDES(mutex_);
  /// Destroys the functions that have not run. For the end of the system.
  void drop() TROUPE_EXCLUDES(mutex_);

 private:
  struct Errand final : Runnable {
    Errand(Errands& of, std::function<void()> content) : all(of), function(std::move(content)) {}
    After run(Turn turn) override;
    [[nodiscard]] NextWork next_work() override { return {Turn::Class::control}; }
    Errands& all;
    std::function<void()> function;
    std::list<Errand>::iterator place;
  };

  Scheduler& scheduler_;
  base::Mutex mutex_;
  std::list<Errand> waiting_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::actors
