#pragma once

#include <algorithm>
#include <cstdint>

#include "actors/actor_system.hpp"
#include "base/backoff.hpp"

namespace troupe::compat {

struct RetryPolicy {
  std::uint32_t attempts_max = 3;  ///< with the first
  base::Duration backoff_min = std::chrono::milliseconds{100};
  base::Duration backoff_max = std::chrono::seconds{10};
  double jitter = 0.2;
  base::Duration attempt_timeout = base::Duration::max();

  /// Both count attempts from 1.
  [[nodiscard]] bool retries_after(std::uint32_t attempt) const { return attempt < attempts_max; }
  [[nodiscard]] base::Duration delay(std::uint32_t attempt, base::Random& random) const {
    return base::Backoff{backoff_min, backoff_max, jitter}.delay(attempt, random);
  }
};

/// Asks again after `not_run`, and after `may_have_run` if the message is idempotent. `timeout` is
/// for all attempts together. After an attempt that may have run, the error is never `not_run`.
template <class T, base::Message M>
[[deprecated(
    "write the loop of examples/retry.cpp")]] actors::Task<actors::AskResult<actors::ReplyOf<M>>>
ask_with_retry(actors::ActorRef<T> ref, M message, RetryPolicy policy,
               base::Duration timeout = actors::ask_timeout_default) {
  using Kind = actors::AskError::Kind;
  using actors::detail::current_time;
  const base::TimePoint deadline = base::later(current_time(), timeout);
  bool may_have_run = false;
  for (std::uint32_t attempt = 1;; ++attempt) {
    auto asked = ref.ask(M{message}, std::min(deadline - current_time(), policy.attempt_timeout));
    actors::AskResult<actors::ReplyOf<M>> result = co_await asked;
    if (result.ok() || result.error().kind == Kind::refusal) {
      co_return result;
    }
    actors::AskError error = result.error();
    may_have_run = may_have_run || error.kind == Kind::may_have_run;
    const bool may_help = error.outcome != base::Outcome::undecodable &&
                          (error.kind == Kind::not_run ? error.outcome != base::Outcome::refused
                                                       : actors::is_idempotent<M>);
    const base::Duration wait = policy.delay(attempt, actors::ActorCell::current()->random());
    if (!may_help || !policy.retries_after(attempt) || wait >= deadline - current_time()) {
      error.kind = may_have_run ? Kind::may_have_run : error.kind;
      co_return error;
    }
    actors::detail::Pause pause{wait};
    co_await pause;
  }
}

}  // namespace troupe::compat
