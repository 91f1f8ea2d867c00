#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "actors/request/ask_error.hpp"

// How a node that leaves sends its clients on; see docs/wire-protocol.md.

namespace troupe::node {

/// In a failure before the goodbye, this number stands for all requests that have no answer yet.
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

}  // namespace troupe::node
