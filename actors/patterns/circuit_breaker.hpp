#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/coroutine/pause.hpp"
#include "actors/coroutine/task.hpp"
#include "base/clock.hpp"

namespace troupe::actors {

struct CircuitBreakerOptions {
  /// The circuit opens after this many failures in a row, or within `window`. Lower values protect the
  /// receiver sooner, higher ones tolerate single failures.
  std::uint32_t failures_max = 5;
  base::Duration window = std::chrono::seconds{10};
  /// How long the circuit stays open before a trial call, and before the next one if that has not ended.
  base::Duration open_for = std::chrono::seconds{5};
  /// `failures_max` failures open the circuit only if at least this share of the calls in `window`
  /// has failed, from 0 to 1. Set it if calls are so many that some always fail.
  double failure_ratio = 0;
};

/// Keeps calls away from a receiver that fails, so that callers fail fast and the receiver can
/// recover (after M. Nygard, "Release It!", 2007). It has three states:
///
/// - closed: calls pass, and failures are counted.
/// - open: calls are refused.
/// - half-open: one trial call passes. Its result closes or opens the circuit.
///
/// Not thread-safe: a member of an actor. The caller passes the time, which must not go backwards.
/// Remembers at most `failures_max` failures.
class CircuitBreaker {
 public:
  enum class State : std::uint8_t { closed, open, half_open };

  /// The permission for one call. Report the result with succeeded() or failed(). A lost result has
  /// no effect, except that a trial without a result delays the next one by `open_for`.
  struct Permit {
    std::uint64_t period = 0;
  };

  /// Throws std::invalid_argument if `window` is negative, or `failure_ratio` is not from 0 to 1.
  explicit CircuitBreaker(CircuitBreakerOptions options);

  /// Returns a permit if a call may be made now. Returns nothing if the circuit is open, or if its
  /// trial call has not ended.
  [[nodiscard]] std::optional<Permit> admit(base::TimePoint now);
  /// Reports the result of a call. Ignored if the circuit has opened or closed since the call
  /// began.
  void succeeded(Permit permit);
  void failed(Permit permit, base::TimePoint now);

  [[nodiscard]] State state(base::TimePoint now) const;
  /// When the next trial is possible. Only for an open circuit.
  [[nodiscard]] base::TimePoint retry_at() const { return retry_at_; }

  /// Asks through the breaker: `co_await breaker.call(ref, message, timeout)` in an actor. While
  /// the circuit is open, the ask ends as not_run (refused) and nothing is sent. not_run and
  /// may_have_run count as failures; a reply or a refusal shows that the receiver works. The
  /// breaker must outlive the call.
  template <class T, class M>
  [[nodiscard]] Task<AskResult<ReplyOf<M>>> call(ActorRef<T> ref, M message,
                                                 base::WaitTime timeout = ask_timeout_default) {
    const std::optional<Permit> permit = admit(detail::current_time());
    if (!permit) {
      co_return AskError{AskError::Kind::not_run, base::Outcome::refused,
                         "the circuit breaker is open"};
    }
    AskResult<ReplyOf<M>> result = co_await ref.ask(std::move(message), timeout);
    if (result.ok() || result.error().kind == AskError::Kind::refusal) {
      succeeded(*permit);
    } else {
      failed(*permit, detail::current_time());
    }
    co_return result;
  }

 private:
  /// The results in a tenth of the window.
  struct Tally {
    base::TimePoint since;
    std::uint64_t calls = 0;
    std::uint64_t failures = 0;
  };

  void open(base::TimePoint now);
  void count(bool has_failed);
  [[nodiscard]] bool has_failure_ratio() const;

  CircuitBreakerOptions options_;
  /// Incremented at each change of state. Permits with another number are ignored.
  std::uint64_t period_ = 1;
  bool is_closed_ = true;
  /// When the next trial is possible, if the circuit is open.
  base::TimePoint retry_at_ = base::time_never;
  /// The last failures of a closed circuit, the oldest first.
  std::deque<base::TimePoint> failures_;
  /// Only with a `failure_ratio`. The oldest first.
  std::vector<Tally> tallies_;
  std::uint64_t failures_in_row_ = 0;
  /// The period in which the circuit last opened. Later permits are trials, until it closes.
  std::uint64_t opened_in_ = 0;
  /// The latest time that a caller has passed.
  base::TimePoint now_{};
};

[[nodiscard]] constexpr std::string_view to_string(CircuitBreaker::State state) {
  switch (state) {
    case CircuitBreaker::State::closed: return "closed";
    case CircuitBreaker::State::open: return "open";
    case CircuitBreaker::State::half_open: return "half_open";
  }
  return "open";
}

}  // namespace troupe::actors
