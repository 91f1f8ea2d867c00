#pragma once

#include <cstdint>

#include "actors/request/ask_error.hpp"

namespace troupe::node {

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
