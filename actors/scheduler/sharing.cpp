#include "actors/scheduler/sharing.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "actors/scheduler/worker.hpp"

namespace troupe::actors {

namespace {

/// An offer outlasts a few turns, because quick ones may come between those that are slow.
constexpr std::uint64_t turns_an_offer = 16;
/// Each worker that finds work wakes the next. A wide fan-out would make that chain long, so a call
/// wakes one more for each four that are wanted. Each costs the caller a system call.
constexpr std::uint32_t wanted_a_helper = 4;
constexpr std::uint32_t helpers_max = 4;
/// About the processor time of a sleep and a wake-up, which the wait saves if a call comes.
constexpr base::Duration call_patience = std::chrono::microseconds{25};

}  // namespace

void WorkerPool::Sharing::announce(Worker& me, HandlerTime time) {
  if (std::exchange(me.sends_at_once, time.sends_early()) != time.sends_early() &&
      pool_.driver_ != nullptr) {
    // Without this flag, the driver wakes the thread that waits for it. There may be none, so this
    // worker polls after the handler in any case.
    base::Driver::is_poll_due = me.sends_at_once ? nullptr : &me.is_poll_due;
    me.is_poll_due |= !me.sends_at_once;
  }
  if (time.is_quick()) {
    return;
  }
  if (time.is_long()) {
    me.expects_call = false;  // beside this handler, a wake-up matters little
    empty_run_slot(me);
  }
  std::uint32_t wanted = needs_driver_relief(me, time) ? 1 : 0;
  if (me.queue.size() != 0) {
    offer(me, time.whole);
    wanted += workers_wanted_by(me);
    me.expects_call |= wanted != 0 && !time.is_long();
  }
  call_for_help(wanted);
}

// This worker must not poll in the middle of a turn: the events would seem to come from its actor.
bool WorkerPool::Sharing::needs_driver_relief(Worker& me, HandlerTime time) {
  if (pool_.driver_ == nullptr || !time.is_long()) {
    return false;
  }
  me.turns_until_poll = 1;
  if (!is_driver_attended_.load(std::memory_order_relaxed)) {
    return true;
  }
  if (me.is_poll_due) {
    pool_.driver_->wake();  // earlier handlers have left something to send
  }
  return false;
}

void WorkerPool::Sharing::offer_at_once(Worker& me, Runnable& runnable) {
  const base::TimePoint began = pool_.clock_.now();
  me.queue.push(runnable);
  offer(me, HandlerTime::long_min);
  call_for_help(1);
  pool_.offer_backlog(me);
  me.timer->leave_out(pool_.clock_.now() - began);
}

// Thieves take from the queue only. But behind a long queue and without an idle worker, the
// runnable would wait longer than for this handler.
void WorkerPool::Sharing::empty_run_slot(Worker& me) {
  if (me.queue.size() < pool_.workers() || pool_.can_wake_.load(std::memory_order_relaxed)) {
    if (Runnable* const next = me.run_next.take()) {
      me.queue.push(*next);
    }
  }
}

void WorkerPool::Sharing::offer(Worker& me, base::Duration wait) {
  me.offered_wait.store(wait, std::memory_order_relaxed);
  // Pairs with the load in Worker::has_offer(): invariant 1 of HelpCall.
  me.offers_until_turn.store(me.turns.load(std::memory_order_relaxed) + turns_an_offer);
}

// Runnables that wait together are probably alike. So several short waits pay for a wake-up, too.
std::uint32_t WorkerPool::Sharing::workers_wanted_by(const Worker& worker) {
  if (!worker.has_offer()) {
    return 0;
  }
  const base::Duration wait =
      std::min(worker.offered_wait.load(std::memory_order_relaxed), HandlerTime::long_min);
  return static_cast<std::uint32_t>(worker.queue.size() * wait / HandlerTime::long_min);
}

void WorkerPool::Sharing::await_call(Worker& me) {
  if (!std::exchange(me.expects_call, false) || pool_.options_.spins_max == 0) {
    return;
  }
  const base::TimePoint end = pool_.clock_.now() + call_patience;
  while (!call_.is_raised() && pool_.shared_size_.load(std::memory_order_relaxed) == 0 &&
         pool_.clock_.now() < end) {
    base::pause_briefly();
  }
}

Runnable* WorkerPool::Sharing::take_offered(Worker& me) {
  for (std::uint32_t i = 1; i < pool_.workers(); ++i) {
    Worker& victim = *pool_.all_[(me.index + i) % pool_.workers()];
    // A theft fails if another thread was faster, which need not have taken everything.
    while (victim.has_offer() && victim.queue.size() != 0) {
      if (Runnable* const runnable = victim.queue.steal_into(me.queue, 1)) {
        // The first runnable may be a flood of quick handlers, which would offer nothing.
        if (me.queue.size() != 0) {
          offer(me, victim.offered_wait.load(std::memory_order_relaxed));
        }
        me.has_taken_offer = true;
        return runnable;
      }
    }
  }
  return nullptr;
}

void WorkerPool::Sharing::pass_on() {
  std::uint32_t wanted = 0;
  for (const auto& worker : pool_.all_) {
    wanted += workers_wanted_by(*worker);
  }
  call_for_help(wanted);
}

void WorkerPool::Sharing::call_for_help(std::uint32_t workers) {
  if (workers == 0 || !call_.raise()) {
    return;
  }
  std::array<Worker*, 1 + helpers_max> to_wake{};
  {
    const base::MutexLock lock{pool_.mutex_};
    to_wake[0] = pool_.choose_to_wake();
    const std::uint32_t helpers = std::min(workers / wanted_a_helper, helpers_max);
    for (std::uint32_t i = 1; i <= helpers && !pool_.parked_.empty(); ++i) {
      Worker& helper = *pool_.parked_.back();
      helper.is_woken = true;
      helper.is_called = true;
      pool_.unpark(helper);
      to_wake[i] = &helper;
    }
  }
  for (Worker* const worker : to_wake) {
    pool_.wake(worker);
  }
}

}  // namespace troupe::actors
