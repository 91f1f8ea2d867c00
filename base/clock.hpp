#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>  // durations and clocks; <chrono> adds calendars and formatting to every file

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

/// A time of the calendar. Unlike a TimePoint it may be stored, and it may jump.
using WallTime = std::chrono::time_point<std::chrono::system_clock, Duration>;

/// The only source of time. Thread-safe.
class Clock {
 public:
  virtual ~Clock() = default;
  [[nodiscard]] virtual TimePoint now() const = 0;
  /// A cheaper clock that may be 10 ms behind. Use it for times of seconds.
  [[nodiscard]] virtual TimePoint coarse_now() const { return now(); }
  /// The calendar of a simulated clock begins in 1970.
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
  [[nodiscard]] TimePoint now() const override {
    return TimePoint{Duration{now_.load(std::memory_order_acquire)}};
  }
  void advance(Duration by) { now_.fetch_add(by.count(), std::memory_order_acq_rel); }
  void set(TimePoint now) {
    now_.store(now.time_since_epoch().count(), std::memory_order_release);
  }

 private:
  std::atomic<Duration::rep> now_{1};
};

}  // namespace troupe::base
