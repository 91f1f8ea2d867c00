#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "actors/scheduler/scheduler.hpp"
#include "base/mutex.hpp"
#include "base/random.hpp"

namespace troupe::actors {

/// The scheduler of tests and simulations. It runs one turn for each call of step(), on the
/// caller's thread. The seed decides which runnable is next and how long its turn is. The same seed
/// and the same calls repeat a run.
///
/// schedule() is thread-safe; step() and run_until_idle() belong to one thread. Owns no runnable.
class StepScheduler final : public Scheduler {
 public:
  /// Short turns lead to more different orders.
  static constexpr std::uint32_t turn_messages_max = 8;

  explicit StepScheduler(base::Random random) : random_(random) {}

  void schedule(Runnable& runnable) override;
  [[nodiscard]] bool runs_by_itself() const override { return false; }

  /// Runs one turn of 1 to turn_messages_max messages. Returns false if no runnable is queued.
  bool step();

  /// Calls step() until no runnable is queued, at most `steps_max` times, and returns how often. If
  /// that is `steps_max`, some actors probably keep each other busy forever.
  std::size_t run_until_idle(std::size_t steps_max);

  [[nodiscard]] std::size_t runnables() const;
  /// Whether this thread is inside step(), of any such scheduler.
  [[nodiscard]] static bool is_stepping();

 private:
  mutable base::Mutex mutex_;
  std::vector<Runnable*> runnables_ TROUPE_GUARDED_BY(mutex_);
  base::Random random_;
};

}  // namespace troupe::actors
