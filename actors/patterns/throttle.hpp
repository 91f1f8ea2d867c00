#pragma once

#include <cstdint>

#include "actors/coroutine/pause.hpp"
#include "actors/coroutine/task.hpp"
#include "actors/rules/rate_limiter.hpp"
#include "base/clock.hpp"

namespace troupe::actors {

struct ThrottleOptions {
  std::uint32_t tokens = 1;
  /// The longest wait. A caller that would wait longer fails at once and takes no tokens. In a
  /// reentrant actor, this bounds the number of waiting handlers.
  base::Duration wait_max = base::Duration::max();
};

/// Waits for the rate limiter: `co_await throttle(limiter_)` returns true when the caller may
/// continue. Callers are served in order. Returns false at once if the wait would exceed
/// `wait_max`. The tokens are taken when the wait begins, and are lost if the actor ends meanwhile.
/// Await it once, in the actor that owns the limiter.
[[nodiscard]] inline Task<bool> throttle(RateLimiter& limiter, ThrottleOptions options = {}) {
  const base::Duration wait_max = base::unwrapped(options.wait_max);
  const base::Duration wait = limiter.reserve(detail::current_time(), options.tokens, wait_max);
  const bool is_admitted = wait <= wait_max && wait != base::Duration::max();
  if (is_admitted && wait > base::Duration::zero()) {
    detail::Pause pause{wait};
    co_await pause;
    limiter.catch_up(detail::current_time());
  }
  co_return is_admitted;
}

}  // namespace troupe::actors
