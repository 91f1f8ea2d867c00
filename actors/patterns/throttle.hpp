#pragma once

#include <coroutine>
#include <cstdint>
#include <optional>

#include "actors/coroutine/pause.hpp"
#include "actors/rules/rate_limiter.hpp"
#include "base/clock.hpp"

namespace troupe::actors {

struct ThrottleOptions {
  std::uint32_t tokens = 1;
  /// The longest wait. A caller that would wait longer fails at once and takes no tokens. In a
  /// reentrant actor, this bounds the number of waiting handlers.
  base::Duration wait_max = base::Duration::max();
};

/// The result of throttle(). Await it once, in the actor that owns the limiter.
class [[nodiscard]] Throttle {
 public:
  Throttle(RateLimiter& limiter, ThrottleOptions options) : limiter_(limiter), 
      options_{options.tokens, base::unwrapped(options.wait_max)} {}

  [[nodiscard]] bool await_ready() {
    const base::Duration wait =
        limiter_.reserve(detail::current_time(), options_.tokens, options_.wait_max);
    is_admitted_ = wait <= options_.wait_max && wait != base::Duration::max();
    if (!is_admitted_ || wait <= base::Duration::zero()) {
      return true;
    }
    pause_.emplace(wait);
    return false;
  }
  bool await_suspend(std::coroutine_handle<> waiting) { return pause_->await_suspend(waiting); }
  [[nodiscard]] bool await_resume() {
    if (pause_) {
      pause_->await_resume();
      limiter_.catch_up(detail::current_time());
    }
    return is_admitted_;
  }

 private:
  RateLimiter& limiter_;
  ThrottleOptions options_;
  std::optional<detail::Pause> pause_;
  bool is_admitted_ = false;
};

/// Waits for the rate limiter: `co_await throttle(limiter_)` returns true when the caller may
/// continue. Callers are served in order. Returns false at once if the wait would exceed
/// `wait_max`. The tokens are taken when the wait begins, and are lost if the actor ends meanwhile.
[[nodiscard]] inline Throttle throttle(RateLimiter& limiter, ThrottleOptions options = {}) {
  return {limiter, options};
}

}  // namespace troupe::actors
