#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>  // durations and clocks; <chrono> adds calendars and formatting to every file
#include <type_traits>

namespace troupe::base {

using Duration = std::chrono::nanoseconds;

/// Tag of TimePoint: time since an arbitrary start. It never goes back.
struct MonotonicTime {
  using rep = Duration::rep;
  using period = Duration::period;
  using duration = Duration;
  static constexpr bool is_steady = true;
};
using TimePoint = std::chrono::time_point<MonotonicTime, Duration>;

/// Later than every deadline.
inline constexpr TimePoint time_never = TimePoint::max();

/// `now + duration`, or time_never if the sum is too large, as with Duration::max().
[[nodiscard]] constexpr TimePoint later(TimePoint now, Duration duration) {
  const TimePoint positive = now < TimePoint{} ? TimePoint{} : now;
  return duration > time_never - positive ? time_never : now + duration;
}

/// The parameter for a time to wait. It takes what a Duration takes. But one beyond 292 years, such
/// as std::chrono::seconds::max(), becomes Duration::max() instead of a negative number.
class WaitTime {
 public:
  constexpr WaitTime() = default;
  template <class T>
    requires(!std::is_same_v<std::remove_cvref_t<T>, WaitTime> && std::is_convertible_v<T, Duration>)
  constexpr WaitTime(T&& time) : time_(saturated(static_cast<T&&>(time))) {}
  constexpr operator Duration() const { return time_; }

 private:
  static constexpr Duration saturated(Duration time) { return time; }
  template <class Rep, class Period>
  static constexpr Duration saturated(const std::chrono::duration<Rep, Period>& time) {
    const double ns = std::chrono::duration<double, std::nano>{time}.count();
    return ns >= 9.2e18 ? Duration::max() : ns <= -9.2e18 ? -Duration::max() : Duration{time};
  }

  Duration time_{};
};

/// For an option that is never negative. A field cannot saturate, and the max() of a coarser unit,
/// such as std::chrono::hours::max(), arrives there as -1 of that unit. Returns Duration::max() then.
[[nodiscard]] constexpr Duration unwrapped(Duration option) {
  using namespace std::chrono;
  const bool is_max = option == microseconds{-1} || option == milliseconds{-1} ||
                      option == seconds{-1} || option == minutes{-1} || option == hours{-1} ||
                      option == days{-1} || option == weeks{-1} || option == years{-1};
  return is_max ? Duration::max() : option;
}

/// A time of the calendar. Unlike a TimePoint it may be stored, and it may jump.
using WallTime = std::chrono::time_point<std::chrono::system_clock, Duration>;

/// The only source of time. Thread-safe.
class Clock {
 public:
  virtual ~Clock() = default;
  [[nodiscard]] virtual TimePoint now() const = 0;
  /// A cheaper clock that may be 10 ms behind. Use it for times of seconds.
  [[nodiscard]] virtual TimePoint coarse_now() const { return now(); }
  /// The calendar of a simulated clock begins in 1970, unless it was given another date.
  [[nodiscard]] virtual WallTime wall_now() const { return WallTime{now().time_since_epoch()}; }
};

/// The machine's monotonic clock. It goes on while the machine sleeps, so a node whose machine wakes
/// up knows that others had to act without it.
class SteadyClock final : public Clock {
 public:
  [[nodiscard]] TimePoint now() const override;
  [[nodiscard]] TimePoint coarse_now() const override;
  [[nodiscard]] WallTime wall_now() const override;
};

/// Milliseconds since 1970. Use it to number the incarnations of a process, never to measure time.
[[nodiscard]] std::uint64_t wall_clock_ms();

/// A clock for tests and simulations. It moves only when told to.
class ManualClock final : public Clock {
 public:
  ManualClock() = default;
  /// Its wall_now() begins at `calendar`.
  explicit ManualClock(WallTime calendar) : calendar_(calendar) {}

  [[nodiscard]] TimePoint now() const override {
    return TimePoint{Duration{now_.load(std::memory_order_acquire)}};
  }
  [[nodiscard]] WallTime wall_now() const override { return calendar_ + now().time_since_epoch(); }
  void advance(Duration by) { now_.fetch_add(by.count(), std::memory_order_acq_rel); }
  void set(TimePoint now) {
    now_.store(now.time_since_epoch().count(), std::memory_order_release);
  }

 private:
  std::atomic<Duration::rep> now_{1};
  WallTime calendar_{};
};

}  // namespace troupe::base
