#include "base/wake_signal.hpp"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <chrono>
#include <ctime>

namespace troupe::base {

void WakeSignal::raise() {
  if (state_.exchange(State::raised) == State::asleep) {
    ::syscall(SYS_futex, &state_, FUTEX_WAKE_PRIVATE, 1);
  }
}

bool WakeSignal::take() {
  return state_.exchange(State::quiet) == State::raised;
}

bool WakeSignal::wait_for(Duration time) {
  if (State quiet = State::quiet;
      time > Duration{} && state_.compare_exchange_strong(quiet, State::asleep)) {
    const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
    const timespec timeout{.tv_sec = seconds.count(),
                           .tv_nsec = std::chrono::nanoseconds{time - seconds}.count()};
    // The kernel compares the state again, so a raise() at this moment is not lost.
    ::syscall(SYS_futex, &state_, FUTEX_WAIT_PRIVATE, State::asleep, &timeout);
  }
  return take();
}

}  // namespace troupe::base
