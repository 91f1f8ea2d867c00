#pragma once

#include <atomic>
#include <cstdint>

#include "actors/scheduler/handler_times.hpp"
#include "actors/scheduler/help_call.hpp"
#include "actors/scheduler/worker_pool.hpp"

namespace troupe::actors {

/// Lets nothing wait for a slow handler while a worker is idle. A worker that begins such a handler
/// offers its queue to the others, and has one of them wait for the driver.
///
/// Offered runnables stay in their queue. So their worker runs them if it is done before help
/// comes.
///
/// Thread-safe; `me` is the calling worker, which does not hold the pool's mutex.
class WorkerPool::Sharing {
 public:
  explicit Sharing(WorkerPool& pool) : pool_(pool) {}

  // For busy workers.
  /// See HandlerTimer::Announce.
  void announce(Worker& me, HandlerTime time);
  /// Queues and offers a runnable that a handler has woken long before its end.
  void offer_at_once(Worker& me, Runnable& runnable);

  // For workers that look for work.
  /// After its part of a fan-out, waits a moment for the next one.
  void await_call(Worker& me);
  /// Steals from an offer into the empty queue. If it returns a runnable, pass_on() must follow.
  [[nodiscard]] Runnable* take_offered(Worker& me);
  /// Calls further workers for the offers that are left.
  void pass_on();
  [[nodiscard]] HelpCall& call() { return call_; }

  /// Whether a thread waits for the driver.
  void set_driver_attended(bool is) { is_driver_attended_.store(is, std::memory_order_relaxed); }
  [[nodiscard]] HandlerTimes& times() { return times_; }

 private:
  [[nodiscard]] bool needs_driver_relief(Worker& me, HandlerTime time);
  void empty_run_slot(Worker& me);
  static void offer(Worker& me, base::Duration wait);
  [[nodiscard]] static std::uint32_t workers_wanted_by(const Worker& worker);
  void call_for_help(std::uint32_t workers);

  alignas(64) HelpCall call_;
  alignas(64) std::atomic<bool> is_driver_attended_{false};
  alignas(64) HandlerTimes times_;
  WorkerPool& pool_;
};

}  // namespace troupe::actors
