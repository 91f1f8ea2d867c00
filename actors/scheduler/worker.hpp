#pragma once

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <thread>

#include "actors/scheduler/handler_timer.hpp"
#include "actors/scheduler/run_queue.hpp"
#include "actors/scheduler/run_slot.hpp"
#include "actors/scheduler/scheduler.hpp"
#include "actors/scheduler/worker_pool.hpp"
#include "base/clock.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// One thread of a WorkerPool, and the runnables that wait for it. Other threads may read the
/// atomics and steal runnables. Everything else belongs to the thread, unless its comment says
/// otherwise.
struct WorkerPool::Worker {
  /// How many turns pass at most before the shared queue and the overflow are served first.
  static constexpr std::uint32_t shared_turn_interval = 16;
  /// How many turns are timed together.
  static constexpr std::uint32_t turns_a_measure = 256;

  explicit Worker(std::uint32_t its_index) : index(its_index) {}

  /// Whether others may take any runnable of its queue.
  [[nodiscard]] bool has_offer() const {
    const std::uint64_t until = offers_until_turn.load();
    return turns.load(std::memory_order_relaxed) < until;
  }

  [[nodiscard]] bool is_in_long_turn() const {
    return long_turn.load(std::memory_order_relaxed) == turns.load(std::memory_order_relaxed);
  }

  /// What a patrol sees of a worker.
  struct Sight {
    std::uint64_t turns = 0;
    std::uint32_t backlog = 0;
    bool has_next = false;
  };
  [[nodiscard]] Sight sight() const {
    return {turns.load(std::memory_order_relaxed), queue.size(), run_next.has_any()};
  }

  const std::uint32_t index;
  RunQueue queue;
  alignas(64) RunSlot run_next;
  /// Written by the owner alone.
  std::atomic<std::uint64_t> turns{0};
  std::atomic<const Runnable*> running{nullptr};
  /// The number of the last turn in which two patrols in a row found this worker.
  std::atomic<std::uint64_t> long_turn{~std::uint64_t{0}};
  std::uint32_t run_next_in_a_row = 0;
  std::uint32_t turns_until_shared = shared_turn_interval;
  base::TimePoint shared_at{};  ///< when it last took its share of the shared queue
  std::uint64_t shared_turn = 0;  ///< the last one for which it has preferred the shared queue
  /// The time and the turn from which it measures how fast its queue moves. time_never: it has
  /// been idle since.
  base::TimePoint paced_at = base::time_never;
  std::uint64_t paced_turn = 0;
  /// Until this time it lets its queued runnables shed overdue work, the next time at `sheds_at`.
  base::TimePoint sheds_until{};
  base::TimePoint sheds_at{};
  /// How many runnables must wait here before another worker is woken. Written by the owner alone.
  std::atomic<std::uint32_t> backlog_needed{1};
  std::uint32_t turns_until_measured = turns_a_measure;
  base::TimePoint measured_at{};
  /// The time and the turn of the last theft. time_never: that theft has been judged.
  base::TimePoint stole_at = base::time_never;
  std::uint64_t stole_at_turn = 0;

  /// Lives on the thread's stack. Null in a pool of one worker, which has nobody to share with.
  HandlerTimer* timer = nullptr;
  /// The running handler is expected to go on for long after it has sent something.
  bool sends_at_once = false;
  /// Its last search has ended with offered work.
  bool has_taken_offer = false;
  /// Since its last search, it has called for help or has followed a call.
  bool expects_call = false;
  /// The end of its offer, and how long each offered runnable would wait. Written by the owner
  /// alone.
  std::atomic<std::uint64_t> offers_until_turn{0};
  std::atomic<base::Duration> offered_wait{base::Duration{}};

  /// Whether the driver wants to be polled soon.
  bool is_poll_due = false;
  /// How many turns pass between two polls of the driver, and how many are left.
  std::uint32_t turns_a_poll = 1;
  std::uint32_t turns_until_poll = 1;
  base::TimePoint polled_at{};
  /// How often the worker has looked after the driver. Written by the owner alone.
  std::atomic<std::uint32_t> looks{0};
  /// The worker waits for the driver. Written under the pool's mutex.
  std::atomic<bool> is_driving{false};

  /// Guarded by the pool's mutex. Set when the worker is woken to search.
  bool is_woken = false;
  /// Guarded by the pool's mutex. It is woken for offered work, beside the searcher.
  bool is_called = false;
  std::condition_variable_any wake;
  std::thread thread;

  /// What the last patrol saw. Belongs to the patrolling worker, and is handed over under the
  /// mutex.
  Sight patrolled{};
};

}  // namespace troupe::actors
