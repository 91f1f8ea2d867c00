#include <algorithm>
#include <utility>

#include "actors/scheduler/sharing.hpp"
#include "actors/scheduler/triage.hpp"
#include "actors/scheduler/worker.hpp"
#include "actors/scheduler/worker_pool.hpp"

// How workers look after the driver: one of those without work waits for it, and busy ones poll it
// between their turns. In return, the driver's thread wakes them for patrols.

namespace troupe::actors {

namespace {

/// How long busy workers leave the driver alone.
constexpr base::Duration poll_interval = std::chrono::microseconds{50};
/// How long they gather what their turns send.
constexpr base::Duration gather_time = std::chrono::microseconds{500};
constexpr std::uint32_t turns_a_poll_max = 256;
constexpr base::Duration without_end = std::chrono::hours{1};

}  // namespace

void WorkerPool::set_driver(base::Driver& driver) {
  driver_ = &driver;
  driver.set_watchdog(options_.patrol_interval, [this] { on_alarm(); });
}

// Waits for the driver, or until the worker is woken. Returns a runnable that an event or a patrol
// has brought.
Runnable* WorkerPool::drive(Worker& me) {
  Runnable* runnable = nullptr;
  auto waited = base::Driver::Waited::handled;
  me.is_woken = false;
  driving_ = &me;
  sharing_->set_driver_attended(true);
  me.is_driving.store(true, std::memory_order_relaxed);
  update_hints();
  while (runnable == nullptr && waited != base::Driver::Waited::refused && !me.is_woken &&
         !has_common_work() && !is_stopping_.load(std::memory_order_relaxed)) {
    const bool is_patrolled = patrols_.load(std::memory_order_relaxed) == Patrols::on;
    mutex_.unlock();
    waited = driver_->wait(is_patrolled ? options_.patrol_interval : without_end);
    note_look(me);
    me.polled_at = clock_.now();
    me.turns_until_poll = me.turns_a_poll;
    runnable = next_local(me);
    mutex_.lock();
    if (waited == base::Driver::Waited::timed_out && runnable == nullptr && !me.is_woken &&
        parked_.empty() && patroller_ == nullptr) {
      runnable = patrol_if_busy(me);
      if (!parked_.empty()) {
        wake(parked_.front());  // it has parked meanwhile, and patrols from now on
      }
    }
  }
  driving_ = nullptr;
  // A driver that refuses has a thread of its own that waits.
  sharing_->set_driver_attended(waited == base::Driver::Waited::refused);
  me.is_driving.store(false, std::memory_order_relaxed);
  update_hints();
  const bool has_to_park = waited == base::Driver::Waited::refused && runnable == nullptr &&
                           !me.is_woken && !has_common_work();
  return has_to_park ? park(me) : runnable;
}

void WorkerPool::wake(Worker* worker) {
  if (worker == nullptr) {
    return;
  }
  // A worker that has just stopped driving sees in time why it was woken.
  if (worker->is_driving.load(std::memory_order_relaxed)) {
    driver_->wake();
  } else {
    worker->wake.notify_one();
  }
}

void WorkerPool::on_alarm() {
  {
    const base::MutexLock lock(mutex_);
    if (patrols_.load(std::memory_order_relaxed) != Patrols::after_alarm) {
      return;
    }
    // The alarm counts as the first patrol, so that the next one already finds a long turn.
    (void)is_driver_neglected();
    if (patroller_ == nullptr) {
      for (const auto& worker : all_) {
        worker->patrolled = worker->sight();
      }
    }
  }
  resume_patrols();
}

// What many short turns have sent leaves in one batch. During a long turn, a patrol sends it.
bool WorkerPool::must_send(const Worker& me) const {
  return clock_.now() - me.polled_at >= gather_time;
}

void WorkerPool::poll_driver(Worker& me) {
  if (!me.is_poll_due) {  // else its turns were not counted
    const base::Duration each = (clock_.now() - me.polled_at) / me.turns_a_poll + base::Duration{1};
    me.turns_a_poll = static_cast<std::uint32_t>(
        std::clamp<base::Duration::rep>(poll_interval / each, 1, turns_a_poll_max));
  }
  me.turns_until_poll = me.turns_a_poll;
  me.is_poll_due = false;
  note_look(me);
  driver_->poll();
  const base::TimePoint before = std::exchange(me.polled_at, clock_.now());
  if (me.polled_at - before >= Triage::long_turn) {
    me.turns_until_shared = 1;  // a few more such turns would make a slow queue
  }
}

void WorkerPool::note_look(Worker& me) {
  me.looks.store(me.looks.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
}

// Whether no worker has looked after the driver since the last call.
bool WorkerPool::is_driver_neglected() {
  std::uint32_t looks = 0;
  for (const auto& worker : all_) {
    looks += worker->looks.load(std::memory_order_relaxed);
  }
  return std::exchange(looks_, looks) == looks && driver_ != nullptr && driving_ == nullptr;
}

}  // namespace troupe::actors
