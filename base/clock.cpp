#include "base/clock.hpp"

#include <atomic>
#include <chrono>
#include <ctime>

namespace troupe::base {

namespace {

constexpr Duration coarse_step_max = std::chrono::milliseconds{10};

/// How long the machine has slept. The kernel has no coarse clock that includes this.
std::atomic<Duration> slept{Duration::zero()};

TimePoint read(clockid_t clock) {
  timespec now{};
  clock_gettime(clock, &now);
  return TimePoint{std::chrono::seconds{now.tv_sec} + Duration{now.tv_nsec}};
}

}  // namespace

TimePoint SteadyClock::now() const {
  const TimePoint now = read(CLOCK_BOOTTIME);
  const Duration difference = now - read(CLOCK_MONOTONIC_COARSE) - coarse_step_max;
  if (difference > slept.load(std::memory_order_relaxed) + coarse_step_max) [[unlikely]] {
    slept.store(difference, std::memory_order_relaxed);
  }
  return now;
}

TimePoint SteadyClock::coarse_now() const {
  return read(CLOCK_MONOTONIC_COARSE) + slept.load(std::memory_order_relaxed);
}

WallTime SteadyClock::wall_now() const {
  return std::chrono::system_clock::now();
}

std::uint64_t wall_clock_ms() {
  const auto since_epoch = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(since_epoch).count());
}

}  // namespace troupe::base
