#include "actors/scheduler/triage.hpp"

#include <algorithm>
#include <utility>

#include "actors/scheduler/worker.hpp"
#include "base/check.hpp"

namespace troupe::actors {

namespace {

/// Several steps of the coarse clock.
constexpr base::Duration pace_window = std::chrono::milliseconds{25};
/// Each turn takes a lock that all workers share. For shorter turns, that costs more than it gains.
constexpr base::Duration turn_min_a_worker = std::chrono::microseconds{10};
/// Time to measure the turns of each class.
constexpr base::Duration open_time_min = std::chrono::milliseconds{200};
constexpr base::Duration sweep_interval_min = std::chrono::milliseconds{2};
/// However long the queue is, sweeps take a hundredth of one worker's time.
constexpr int pause_a_sweep = 100;
/// A sweep that takes longer for each runnable was preempted, and must not delay the next one.
constexpr base::Duration sweep_cost_a_runnable_max = std::chrono::nanoseconds{500};
/// The interval at which a worker polls a queue whose asks must not begin yet.
constexpr base::Duration pause_time = std::chrono::microseconds{500};
/// Of the shared queue, for one worker before each turn.
constexpr std::uint32_t gathered_max = 1'024;

}  // namespace

template <class Change>
void WorkerPool::Triage::with_lock(Change&& change) {
  Worker* to_wake = nullptr;
  {
    const base::MutexLock lock{pool_.mutex_};
    std::forward<Change>(change)();
    to_wake = has_waiting() ? pool_.choose_to_wake() : nullptr;
  }
  pool_.wake(to_wake);
}

base::Duration WorkerPool::Triage::turn_min() const {
  return turn_min_a_worker * pool_.workers();
}

bool WorkerPool::Triage::is_needed_by(Worker& me) {
  if (is_open_.load(std::memory_order_relaxed)) {
    return true;  // or this worker's new runnables would overtake those that wait
  }
  if (!is_slow(me)) {
    return false;
  }
  with_lock([this] {
    is_open_.store(true, std::memory_order_relaxed);
    stays_open_until_ = pool_.clock_.now() + open_time_min;
  });
  return true;
}

bool WorkerPool::Triage::is_slow(Worker& me) const {
  const std::uint32_t waiting =
      me.queue.size() + (pool_.shared_size_.load(std::memory_order_relaxed) / pool_.workers());
  if (waiting == 0) {
    me.paced_at = base::time_never;
    return false;
  }
  const base::TimePoint now = pool_.clock_.coarse_now();
  if (me.paced_at != base::time_never && now - me.paced_at < pace_window) {
    return false;
  }
  const std::uint64_t turn = me.turns.load(std::memory_order_relaxed);
  const base::TimePoint since = std::exchange(me.paced_at, now);
  const auto turns = static_cast<std::int64_t>(turn - std::exchange(me.paced_turn, turn));
  if (since == base::time_never || turns == 0) {
    return false;
  }
  // The queue also waits for the runnables that have bypassed it through `run_next`.
  const base::Duration each = (now - since) / turns;
  return each >= turn_min() && each * (waiting + me.run_next_in_a_row) >= slow_round;
}

Runnable::After WorkerPool::Triage::run(Turn turn) {
  Worker& me = *pool_.all_[current_worker()];
  WorkerState state;
  for (Step step = Step::run_turn;
       step != Step::leave && !pool_.is_stopping_.load(std::memory_order_relaxed);) {
    if (me.sheds_until != base::TimePoint{}) {
      pool_.shed_queued_work(me);
    }
    if (pool_.driver_ != nullptr && pool_.must_send(me)) {
      pool_.poll_driver(me);
    }
    gather(me, state.arrived);
    step = choose_step(me, state);
    if (step == Step::run_turn) {
      run_turn(me, state, turn);
    } else if (step == Step::maintain_queue) {
      maintain_queue(me);
    } else if (step == Step::pause) {
      me.running.store(nullptr, std::memory_order_relaxed);
      const base::MutexLock lock{pool_.mutex_};
      me.wake.wait_for(pool_.mutex_, pause_time);
    }
  }
  me.paced_at = base::time_never;
  me.run_next_in_a_row = 0;
  return After::idle;
}

// Outside of the lock, because a runnable may destroy a message to see its next one.
void WorkerPool::Triage::gather(Worker& me, Entries& arrived) {
  const auto add = [&arrived](Runnable& runnable) {
    arrived.push_back({.runnable = &runnable, .work = runnable.next_work()});
  };
  while (Runnable* const runnable = me.run_next.take()) {
    add(*runnable);
  }
  while (Runnable* const runnable = me.queue.pop()) {
    add(*runnable);
  }
  if (pool_.shared_size_.load(std::memory_order_relaxed) != 0) {
    RunnableList taken;
    {
      const base::MutexLock lock{pool_.mutex_};
      for (std::uint32_t i = 0; i < gathered_max && pool_.shared_.first != nullptr; ++i) {
        taken.push(pool_.shared_.pop());
        pool_.shared_size_.fetch_sub(1, std::memory_order_relaxed);
      }
    }
    while (taken.first != nullptr) {
      add(taken.pop());
    }
  }
}

void WorkerPool::Triage::enqueue(Worker& me, Entries& arrived) {
  const bool is_open = is_open_.load(std::memory_order_relaxed);
  for (const FairQueue::Entry& entry : arrived) {
    if (is_open) {
      queue_.push(entry);
    } else {
      me.queue.push_last(*entry.runnable);
    }
  }
  size_.store(size() + static_cast<std::uint32_t>(is_open ? arrived.size() : 0),
              std::memory_order_relaxed);
  arrived.clear();
}

WorkerPool::Triage::Step WorkerPool::Triage::choose_step(Worker& me, WorkerState& state) {
  const base::TimePoint now = pool_.clock_.now();
  Step step = Step::leave;
  with_lock([&] {
    if (const std::optional<FairQueue::Taken> last = std::exchange(state.turn, std::nullopt)) {
      queue_.finish(*last, state.turn_time);
    }
    enqueue(me, state.arrived);
    if (!has_waiting()) {
      is_open_.store(size() != 0, std::memory_order_relaxed);
    } else if (now >= sweeps_at_) {
      sweeps_at_ = base::time_never;
      step = Step::maintain_queue;
    } else {
      state.turn = queue_.pop(now);
      size_.store(size() - (state.turn ? 1 : 0), std::memory_order_relaxed);
      step = state.turn ? Step::run_turn : Step::pause;
    }
  });
  if (step == Step::leave && me.queue.size() != 0) {
    pool_.offer_backlog(me);
  }
  return step;
}

void WorkerPool::Triage::run_turn(Worker& me, WorkerState& state, Turn turn) {
  TROUPE_CHECK(state.turn.has_value(), "a worker runs a turn that it has not taken");
  FairQueue::Entry entry = state.turn->entry;
  // Replies that are due to be sent must not wait for a long turn.
  if (me.is_poll_due && state.turn->expected >= long_turn) {
    pool_.poll_driver(me);
    gather(me, state.arrived);
    with_lock([&] { enqueue(me, state.arrived); });
  }
  me.turns.store(me.turns.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
  me.running.store(entry.runnable, std::memory_order_relaxed);
  turn.last_class = entry.work.work_class;
  const base::TimePoint began = pool_.clock_.now();
  if (entry.runnable->run(turn) == After::again) {
    entry.follow_turn(entry.runnable->next_work());
    state.arrived.push_back(entry);
  }
  state.turn_time = pool_.clock_.now() - began;
}

void WorkerPool::Triage::maintain_queue(Worker& me) {
  const base::TimePoint began = pool_.clock_.now();
  {
    // No worker is idle. So no patrol would find what a handler has woken before it hangs (G4).
    const base::MutexLock lock{pool_.mutex_};
    if (pool_.parked_.empty() && pool_.driving_ == nullptr && pool_.patroller_ == nullptr &&
        me.queue.size() == 0) {
      if (Runnable* const found = pool_.patrol_if_busy(me)) {
        me.queue.push(*found);
      }
      if (!pool_.parked_.empty()) {
        pool_.wake(pool_.parked_.front());  // it has parked meanwhile, and patrols from now on
      }
    }
  }
  sweep(std::nullopt);
  const base::TimePoint now = pool_.clock_.now();
  with_lock([&] {
    const base::Duration cost = std::min(now - began, sweep_cost_a_runnable_max * size());
    sweeps_at_ = now + std::max(sweep_interval_min, pause_a_sweep * cost);
    close_if_quick(me, now);
  });
}

void WorkerPool::Triage::close_if_quick(Worker& me, base::TimePoint now) {
  TROUPE_CHECK(is_open_.load(std::memory_order_relaxed) || size() == 0,
               "a closed triage holds runnables");
  // Half the limits that open it, so that it does not flap.
  const bool is_quick = queue_.slowest_turn() < turn_min() / 2 ||
                        queue_.round_time() < slow_round / 2 * pool_.workers();
  if (!is_quick || now < stays_open_until_ || queue_.size() != size()) {
    return;
  }
  Entries all = queue_.take_from(Turn::Class::control);
  std::ranges::sort(all, {}, &FairQueue::Entry::order);
  is_open_.store(false, std::memory_order_relaxed);
  size_.store(0, std::memory_order_relaxed);
  enqueue(me, all);
}

void WorkerPool::Triage::shed_overdue_work(base::Duration further_wait) {
  if (size() != 0) {
    sweep(further_wait);
  }
}

// Finds the runnables that have got other work while they waited, such as the confirmation of a
// save. Nobody tells the scheduler of that, because they are queued already.
void WorkerPool::Triage::sweep(std::optional<base::Duration> further_wait) {
  Entries all;
  base::Duration turn{};
  with_lock([&] {
    turn = queue_.slowest_turn();
    all = queue_.take_from(Turn::Class::services);
  });
  for (FairQueue::Entry& entry : all) {
    if (further_wait) {
      // After its handler, an ask waits for the end of another turn until its save is confirmed.
      entry.runnable->shed_overdue_work(*further_wait + turn);
    }
    entry.update(entry.runnable->next_work());
  }
  with_lock([&] {
    for (const FairQueue::Entry& entry : all) {
      queue_.push(entry);
    }
  });
}

}  // namespace troupe::actors
