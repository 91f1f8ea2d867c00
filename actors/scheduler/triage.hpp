#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "actors/scheduler/fair_queue.hpp"
#include "actors/scheduler/worker_pool.hpp"

namespace troupe::actors {

/// Lets a saturated pool finish what it has begun (G21). It opens when a worker finds its queue
/// slow. Then all workers put their runnables into one FairQueue, and take their turns from there.
/// It closes when that queue is quick again.
///
/// Thread-safe; `me` is the calling worker, which does not hold the pool's mutex. Unlike other
/// runnables, it is in no queue, and runs on all workers at once.
class WorkerPool::Triage final : public Runnable {
 public:
  /// A queue is slow if one turn for each runnable takes so long.
  static constexpr base::Duration slow_round = std::chrono::milliseconds{50};
  /// After such a turn, a worker checks its queue at once.
  static constexpr base::Duration long_turn = std::chrono::milliseconds{2};

  explicit Triage(WorkerPool& pool) : pool_(pool), queue_(pool.options_.workers) {}

  /// Opens it if the worker's queue is slow. Returns whether it is open.
  [[nodiscard]] bool is_needed_by(Worker& me);
  /// Runs the turns of others, until it has none for this worker.
  After run(Turn turn) override;
  void shed_overdue_work(base::Duration further_wait) override;

  /// The caller holds the pool's mutex.
  [[nodiscard]] bool has_waiting() const { return queue_.size() != 0; }
  [[nodiscard]] std::uint32_t size() const { return size_.load(std::memory_order_relaxed); }

 private:
  using Entries = std::vector<FairQueue::Entry>;
  /// What a worker keeps between its turns.
  struct WorkerState {
    Entries arrived;                       ///< gathered without the lock, and not yet in `queue_`
    std::optional<FairQueue::Taken> turn;  ///< the last one, or the next one
    base::Duration turn_time{};
  };
  enum class Step : std::uint8_t { leave, maintain_queue, pause, run_turn };

  [[nodiscard]] bool is_slow(Worker& me) const;
  [[nodiscard]] base::Duration turn_min() const;
  void gather(Worker& me, Entries& arrived);
  /// Under one lock: accounts for the last turn, queues the arrivals, and takes the next turn.
  [[nodiscard]] Step choose_step(Worker& me, WorkerState& state);
  void run_turn(Worker& me, WorkerState& state, Turn turn);
  /// Sweeps, plans the next sweep, and closes if the queue is quick again.
  void maintain_queue(Worker& me);
  void close_if_quick(Worker& me, base::TimePoint now);
  void sweep(std::optional<base::Duration> further_wait);
  /// Runs `change` under the pool's mutex, and then wakes a worker if runnables wait.
  template <class Change>
  void with_lock(Change&& change);
  /// Under the pool's mutex. If it is closed, they go back to the worker's own queue.
  void enqueue(Worker& me, Entries& arrived);

  WorkerPool& pool_;
  // Written under the pool's mutex.
  std::atomic<bool> is_open_{false};
  /// Also counts those that a sweep has taken out. 0 while it is closed.
  std::atomic<std::uint32_t> size_{0};
  // Guarded by the pool's mutex.
  FairQueue queue_;
  base::TimePoint sweeps_at_{};
  base::TimePoint stays_open_until_{};
};

}  // namespace troupe::actors
