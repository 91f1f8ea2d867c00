#pragma once

#include <optional>

#include "actors/request/ask_error.hpp"
#include "base/clock.hpp"

namespace troupe::node {

/// The last attempt of an ask to a name, which has failed.
struct FailedAttempt {
  actors::AskError error;
  bool may_run_twice = false;  ///< its message is idempotent, or has `once`
  /// Whether the name was stopped, so that no next holder comes. Empty: the asker cannot know.
  std::optional<bool> is_name_stopped{};
  base::Duration time_left{};  ///< until the ask's deadline
};

/// The pause before an ask is sent again, or nothing if its error is the result. Nodes, the gateway
/// and the command line all follow this rule; see G7 in docs/guarantees.md.
[[nodiscard]] inline std::optional<base::Duration> pause_before_repeat(const FailedAttempt& last) {
  using Fate = actors::AskError::Kind;
  constexpr base::Duration pause = std::chrono::milliseconds{100};  // for the next holder to start
  const actors::AskError& error = last.error;
  // A refusal and an exception are the receiver's answers.
  if (error.kind == Fate::refusal || error.is_exception()) {
    return std::nullopt;
  }
  // A message waits for the next holder unless it has begun. So `stopped` before that is final.
  const bool is_name_stopped = last.is_name_stopped.value_or(error.kind == Fate::not_run);
  const bool is_lost = error.outcome == base::Outcome::node_lost ||
                       (error.outcome == base::Outcome::stopped && !is_name_stopped);
  const bool is_safe = error.kind == Fate::not_run || last.may_run_twice;
  return is_lost && is_safe && pause < last.time_left ? std::optional{pause} : std::nullopt;
}

}  // namespace troupe::node
