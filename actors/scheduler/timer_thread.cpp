#include "actors/scheduler/timer_thread.hpp"

#include <algorithm>

#include "base/thread_name.hpp"

namespace troupe::actors {

namespace {

// Avoids an overflow when the next timer is at time_never.
constexpr base::Duration wait_max = std::chrono::hours{1};

}  // namespace

TimerThread::TimerThread(Timers& timers, const base::SteadyClock& clock)
    : timers_(timers), clock_(clock) {
  timers_.set_waker([signal = signal_](base::TimePoint) { signal->raise(); });
  thread_ = std::thread([this] { run(); });
}

TimerThread::~TimerThread() {
  timers_.set_waker(nullptr);
  is_stopping_ = true;
  signal_->raise();
  thread_.join();
}

void TimerThread::run() {
  base::name_this_thread("timer");
  while (!is_stopping_) {
    timers_.run_due(clock_.now());
    const base::TimePoint due = timers_.next_due();
    const base::TimePoint now = clock_.now();
    // If the waker was called after next_due(), this returns at once. So no timer is missed.
    (void)signal_->wait_for(std::clamp(due, now, now + wait_max) - now);
  }
}

}  // namespace troupe::actors
