#include "actors/rules/rate_limiter.hpp"

#include <algorithm>
#include <stdexcept>
#include <string>

namespace troupe::actors {

RateLimiter::RateLimiter(RateLimit limit)
    : limit_{limit.tokens, base::unwrapped(limit.per), limit.burst} {
  if (limit_.tokens == 0 || limit_.per <= base::Duration::zero() || limit_.burst == 0) {
    throw std::invalid_argument{"a RateLimit needs .tokens, .per and .burst above 0, but has " +
                                std::to_string(limit.tokens) + " tokens per " +
                                std::to_string(limit.per.count()) + " ns, and a burst of " +
                                std::to_string(limit.burst)};
  }
}

/// The time until the bucket is full.
RateLimiter::Ticks RateLimiter::missing(base::TimePoint now) const {
  const Ticks left = full_at_ - Ticks{now.time_since_epoch().count()} * limit_.tokens;
  // Waits are rounded up to nanoseconds. The caller gets that back, or high rates would fall short.
  return left > -Ticks{limit_.tokens} ? left : std::max(left, -overflow_);
}

base::Duration RateLimiter::reserve(base::TimePoint now, std::uint32_t tokens,
                                    base::Duration wait_max) {
  const Ticks token = limit_.per.count();
  const Ticks until_full = missing(now) + token * tokens;
  const Ticks excess = until_full - token * limit_.burst;
  const Ticks wait = excess > 0 ? (excess + limit_.tokens - 1) / limit_.tokens : 0;
  if (tokens > limit_.burst || wait >= base::Duration::max().count()) {
    return base::Duration::max();
  }
  if (wait <= wait_max.count()) {
    full_at_ = Ticks{now.time_since_epoch().count()} * limit_.tokens + until_full;
    overflow_ = std::max<Ticks>(-until_full, 0);
  }
  return base::Duration{static_cast<base::Duration::rep>(wait)};
}

void RateLimiter::catch_up(base::TimePoint now) {
  // So no second passes more than half a per cent above the rate, even after a long stall.
  constexpr base::Duration lateness_max = std::chrono::milliseconds{5};
  overflow_ = std::clamp<Ticks>(Ticks{now.time_since_epoch().count()} * limit_.tokens - full_at_, 0,
                                Ticks{lateness_max.count()} * limit_.tokens);
}

std::uint32_t RateLimiter::available(base::TimePoint now) const {
  const Ticks token = limit_.per.count();
  return static_cast<std::uint32_t>(
      std::clamp<Ticks>((token * limit_.burst - missing(now)) / token, 0, limit_.burst));
}

}  // namespace troupe::actors
