#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "actors/request/ask_error.hpp"
#include "base/clock.hpp"

// Whether a request that has failed is sent again.

namespace troupe::node {

/// A node that leaves sends its clients on; see docs/wire-protocol.md. In a failure before its
/// goodbye, this number stands for all requests that have no answer yet.
inline constexpr std::uint64_t all_unanswered_requests = 0;

/// Released clients read it as an ordinary not_run.
[[nodiscard]] inline actors::AskError turned_away(std::string reason) {
  return {actors::AskError::Kind::not_run, base::Outcome::node_lost, std::move(reason),
          base::Errc::closed};
}

/// Whether the request should go to another node at once.
[[nodiscard]] inline bool is_turned_away(const actors::AskError& error) {
  return error.kind == actors::AskError::Kind::not_run &&
         error.outcome == base::Outcome::node_lost && error.code == base::Errc::closed;
}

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

/// The last attempt of a client's request to a batch, or to another service of the cluster.
struct FailedRequest {
  actors::AskError error;
  bool may_run_twice = false;  ///< its message is idempotent
  bool was_sent = true;        ///< otherwise the error comes from the client or its connection
  bool is_served = false;      ///< the receiver has answered before, so the cluster has it
};

/// Whether a request is sent again. Each client chooses its own times.
enum class Repetition : std::uint8_t {
  never,
  at_another_node,  ///< this node lacks the service, and the whole cluster may
  briefly,          ///< the error will probably come again
  patiently,        ///< for as long as the client waits for a cluster that is away
};

/// The C++ client and the command line follow this rule. The Python client has a copy, and
/// docs/repeat-vectors.txt checks both.
[[nodiscard]] inline Repetition repetition_after(const FailedRequest& last) {
  using Fate = actors::AskError::Kind;
  using base::Errc;
  using base::Outcome;
  const actors::AskError& error = last.error;
  if (error.kind == Fate::refusal) {
    const bool may_pass = error.code == Errc::unavailable || error.code == Errc::timed_out ||
                          error.code == Errc::closed;
    return may_pass ? Repetition::patiently : Repetition::never;
  }
  // A second RetryBatch would give new attempts to the jobs that have failed since the first.
  if (error.kind == Fate::may_have_run && !last.may_run_twice) {
    return Repetition::never;
  }
  if (!last.was_sent) {
    // A proxy in front of a node that restarts hangs up like a node that refuses the key. So only
    // a wrong request is final.
    const bool is_wrong =
        error.code == Errc::invalid_argument || error.code == Errc::limit_exceeded;
    return is_wrong ? Repetition::never : Repetition::patiently;
  }
  if (error.outcome == Outcome::refused || error.outcome == Outcome::undecodable) {
    return Repetition::never;
  }
  // The receiver starts anew from its stored state, which may help, and often does not.
  if (error.is_exception()) {
    return Repetition::briefly;
  }
  // A node that has not joined yet lacks a service that the cluster has.
  if (error.outcome == Outcome::no_such_actor && !last.is_served) {
    return Repetition::at_another_node;
  }
  return Repetition::patiently;
}

}  // namespace troupe::node
