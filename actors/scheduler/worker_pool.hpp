#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <vector>

#include "actors/scheduler/run_slot.hpp"
#include "actors/scheduler/scheduler.hpp"
#include "base/clock.hpp"
#include "base/driver.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

struct WorkerPoolOptions {
  /// The number of threads, at most workers_max. 0: one for each core, within the CPU quota.
  std::uint32_t workers = 0;
  static constexpr std::uint32_t workers_max = 1024;
  /// The limit of one turn. More is faster under load, less is fairer to other actors.
  Turn turn{};
  /// How many runnables wait for a worker before it wakes another one. Waking costs 10 µs, and two
  /// actors that talk to each other are slower on two workers. Lower values spread work sooner,
  /// higher values keep it together.
  std::uint32_t backlog_min = 8;
  /// How long these runnables must take, judged by the worker's last turns. A shorter backlog is
  /// done before another worker is awake.
  base::Duration backlog_time_min = std::chrono::microseconds{16};
  /// How often an idle worker looks for work before it sleeps, at 40 ns each. Higher values save
  /// wake-ups but use more CPU time. Not used on a machine with one core.
  std::uint32_t spins_max = 100;
  /// How often a sleeping worker looks for work that waits behind a long turn of another worker. So
  /// two runnables get two cores. Off while the pool is idle, and with a driver also until it has
  /// been busy for this long.
  base::Duration patrol_interval = std::chrono::milliseconds{1};
};

/// The scheduler of a real node: a pool of threads.
///
/// Thread-safe; start() and stop() belong to the owner's thread. Owns its threads, not the
/// runnables. A runnable may be destroyed as soon as its run() has returned `idle`.
///
/// A runnable that is scheduled during a turn stays on that worker: the first one runs next, the
/// others follow in order. A worker offers them to the others before a handler that is known to be
/// slow; see sharing.hpp. Others also steal from a worker with long turns, or with much work for a
/// long time. The queues need no bound, because each runnable is in them at most once.
///
/// While runnables wait long, all workers serve one fair queue instead; see triage.hpp.
class WorkerPool final : public Scheduler {
 public:
  static constexpr std::uint32_t no_worker = std::numeric_limits<std::uint32_t>::max();

  explicit WorkerPool(WorkerPoolOptions options = {});
  ~WorkerPool() override;
  WorkerPool(const WorkerPool&) = delete;
  WorkerPool& operator=(const WorkerPool&) = delete;

  /// Workers without work will wait for this driver, one at a time. Call it before either starts.
  /// The driver outlives stop(), and the pool outlives the driver's thread.
  void set_driver(base::Driver& driver);

  /// Starts the threads, once. Runnables that were scheduled before run now.
  void start();

  /// Waits for the current turns and joins the threads. Queued runnables never run. Must not be
  /// called from a worker.
  void stop() override;

  void schedule(Runnable& runnable) override;
  void note_overdue_work() override;
  /// True between start() and stop().
  [[nodiscard]] bool runs_by_itself() const override;

  [[nodiscard]] std::uint32_t workers() const { return static_cast<std::uint32_t>(all_.size()); }

  [[nodiscard]] CurrentTurn current_turn(std::uint32_t worker) const;
  /// The runnables that run or wait, for each worker. Above 1, work waits for a worker.
  [[nodiscard]] double load() const;

  /// The number of the worker that calls, from 0, in whichever pool. no_worker on other threads.
  [[nodiscard]] static std::uint32_t current_worker() { return this_index; }
  /// Whether the caller is a worker of this pool.
  [[nodiscard]] bool is_current() const;

 private:
  [[gnu::visibility("default")]]
  static inline constinit thread_local std::uint32_t this_index = no_worker;
  struct Worker;
  class Sharing;
  class Triage;
  enum class Patrols : std::uint8_t { off, after_alarm, on };

  void work(Worker& me);
  Runnable* next_local(Worker& me);
  [[gnu::noinline]] Runnable* next_of_others(Worker& me);
  void shed_queued_work(Worker& me);
  void measure_turns(Worker& me);
  void push_local(Worker& me, Runnable& runnable);
  void offer_backlog(Worker& me);
  Runnable* wait_for_work(Worker& me);
  [[nodiscard]] bool may_steal_from(const Worker& victim) const;
  Runnable* steal(Worker& me, Worker& victim, std::uint32_t runnables_min);
  void judge_theft(Worker& me);
  Runnable* search(Worker& me);
  Runnable* park(Worker& me) TROUPE_REQUIRES(mutex_);
  [[nodiscard]] bool are_others_idle(const Worker& me) const TROUPE_REQUIRES(mutex_);
  Runnable* patrol_if_busy(Worker& me) TROUPE_REQUIRES(mutex_);
  Runnable* patrol(Worker& me);
  void wake_for_backlog();
  void need_patrols(const Worker& me);
  void resume_patrols();

  // driving.cpp
  Runnable* drive(Worker& me) TROUPE_REQUIRES(mutex_);
  void wake(Worker* worker);  ///< does nothing for null
  void on_alarm();
  [[nodiscard]] bool must_send(const Worker& me) const;
  void poll_driver(Worker& me);
  static void note_look(Worker& me);
  [[nodiscard]] bool is_driver_neglected() TROUPE_REQUIRES(mutex_);

  Runnable* take_shared(Worker& me, std::uint32_t count_max) TROUPE_REQUIRES(mutex_);
  /// Whether a runnable waits that belongs to no worker.
  [[nodiscard]] bool has_common_work() const TROUPE_REQUIRES(mutex_);
  Worker* choose_to_wake() TROUPE_REQUIRES(mutex_);
  void end_search(Worker& me) TROUPE_REQUIRES(mutex_);
  void unpark(Worker& worker) TROUPE_REQUIRES(mutex_);
  void update_hints() TROUPE_REQUIRES(mutex_);

  const WorkerPoolOptions options_;
  const base::SteadyClock clock_;
  base::Driver* driver_ = nullptr;
  std::vector<std::unique_ptr<Worker>> all_;
  const std::unique_ptr<Sharing> sharing_;
  const std::unique_ptr<Triage> triage_;

  mutable base::Mutex mutex_;
  RunnableList shared_ TROUPE_GUARDED_BY(mutex_);
  /// In the order in which they went to sleep. The first one patrols; the last one is woken first.
  std::vector<Worker*> parked_ TROUPE_GUARDED_BY(mutex_);
  /// The only worker that searches for work, or was woken to do so.
  Worker* searcher_ TROUPE_GUARDED_BY(mutex_) = nullptr;
  Worker* patroller_ TROUPE_GUARDED_BY(mutex_) = nullptr;
  /// The worker that waits for the driver. It is not in parked_.
  Worker* driving_ TROUPE_GUARDED_BY(mutex_) = nullptr;
  std::uint32_t looks_ TROUPE_GUARDED_BY(mutex_) = 0;  ///< of all workers, at the last patrol
  /// How many patrols in a row found no worker busy.
  std::uint32_t quiet_patrols_ TROUPE_GUARDED_BY(mutex_) = 0;
  bool is_started_ TROUPE_GUARDED_BY(mutex_) = false;

  // Read by workers without the mutex. Written under it, and rarely.
  alignas(64) std::atomic<std::uint32_t> shared_size_{0};
  std::atomic<bool> is_stopping_{false};
  std::atomic<bool> can_wake_{false};
  std::atomic<Patrols> patrols_{Patrols::off};
  /// Whether the last theft was worth its cost. If not, only patrols steal, and other workers only
  /// from turns that a patrol found long.
  std::atomic<bool> is_stealing_worth_it_{true};
};

}  // namespace troupe::actors
