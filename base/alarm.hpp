#pragma once

#include <poll.h>
#include <sys/timerfd.h>

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "base/check.hpp"
#include "base/clock.hpp"
#include "base/descriptor.hpp"

namespace troupe::base {

/// The atomics and the timer of a real Alarm. The model test replaces them.
struct AlarmParts {
  template <class T>
  using Atomic = std::atomic<T>;

  /// Unlike the timeout of a wait, a timerfd changes without waking the thread that waits for it.
  class Timer {
   public:
    Timer() { TROUPE_CHECK(file_.number() >= 0, "no descriptor for a timerfd"); }

    /// Zero stops the timer. Each call also discards an earlier expiry.
    void set(Duration delay) const {
      const itimerspec time{.it_interval = {}, .it_value = to_timespec(delay)};
      TROUPE_CHECK(::timerfd_settime(file_.number(), 0, &time, nullptr) == 0,
                   "a timerfd takes no time");
    }
    [[nodiscard]] bool wait_for(Duration longest) const {
      pollfd file{.fd = file_.number(), .events = POLLIN, .revents = 0};
      const timespec timeout = to_timespec(longest);
      return ::ppoll(&file, 1, &timeout, nullptr) == 1;
    }

   private:
    static timespec to_timespec(Duration time) {
      constexpr std::chrono::seconds second{1};
      return {.tv_sec = time / second, .tv_nsec = (time % second).count()};
    }

    const Descriptor file_{::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC)};
  };
};

/// Wakes a watchdog thread only if a reason for it lasts. So work that ends in time wakes nobody.
///
/// Thread-safe, but for shorten_delay(); one thread waits. The clock outlives the alarm.
///
/// Invariants
///   1. While a reason is set, the timer runs or has expired, or a thread is about to start it. It
///      runs from the first reason on, so it may ring early for another one.
///   2. The thread that sets the first reason then starts the timer. A thread that stops the timer
///      then reads the reasons, and starts it again if there is one. So no stop undoes a start.
///   3. A wait that returns true clears all reasons. So its thread must then look at all of them.
template <class Parts = AlarmParts>
class BasicAlarm {
  template <class T>
  using Atomic = typename Parts::template Atomic<T>;

 public:
  enum class Reason : std::uint8_t { busy_workers, unattended_sockets, rung };
  /// To set and cancel the timer costs a fifth of a wake-up, and patrols take two wake-ups in each
  /// delay. So an alarm that is set this often in one delay rings at once, and patrols take over.
  static constexpr unsigned sets_max = 8;

  BasicAlarm(const Clock& clock, Duration delay) : clock_(clock), delay_(delay) {}

  void shorten_delay(Duration delay) { delay_ = std::clamp(delay, at_once, delay_); }
  void set(Reason reason) {
    if (reasons_.fetch_or(bit(reason)) == 0) {
      is_set_often() ? ring() : timer_.set(delay_);
    }
  }
  void cancel(Reason reason) {
    if (reasons_.fetch_and(~bit(reason)) == bit(reason)) {
      stop_timer();
    }
  }
  /// Ends the present wait, or the next one. A call of another thread may put that off by the
  /// delay.
  void ring() {
    reasons_.fetch_or(bit(Reason::rung));  // no cancel() of another reason stops the timer now
    timer_.set(at_once);
  }
  /// Returns whether the alarm has rung.
  [[nodiscard]] bool wait_for(Duration longest) {
    if (!timer_.wait_for(longest)) {
      return false;
    }
    reasons_.store(0);
    stop_timer();
    return true;
  }

 private:
  static constexpr Duration at_once{1};
  static unsigned bit(Reason reason) { return 1U << static_cast<unsigned>(reason); }
  void stop_timer() {
    timer_.set({});
    if (const unsigned reasons = reasons_.load(); reasons != 0) {  // invariant 2
      timer_.set((reasons & bit(Reason::rung)) != 0 ? at_once : delay_);
    }
  }
  bool is_set_often() {
    if (++sets_ % sets_max != 0) {
      return false;
    }
    const TimePoint now = clock_.now();
    return now < counts_until_.exchange(later(now, delay_));
  }

  const Clock& clock_;
  Duration delay_;
  typename Parts::Timer timer_;
  Atomic<unsigned> reasons_{0};
  std::atomic<unsigned> sets_{0};
  std::atomic<TimePoint> counts_until_{};
};

using Alarm = BasicAlarm<>;

}  // namespace troupe::base
