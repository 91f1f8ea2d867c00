#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/coroutine/channel.hpp"
#include "protocol/control_protocol.hpp"

// The part of `troupe why` that finds messages in stashes.

namespace troupe::node {

struct Stashed {
  std::uint64_t messages = 0;
  std::string oldest{};  ///< the type of the first one in one of the stashes
  TROUPE_MESSAGE(Stashed, messages, oldest)

  void add(const Stashed& more);
};
/// From the holder of a pool to the control service of each node: what its workers there have.
struct CountStashed {
  using Reply = Stashed;
  std::string pool;
  TROUPE_MESSAGE(CountStashed, pool)
};

/// The backlogs of these local actors, in any order. It closes after `wait`, for a handler may not
/// return.
[[nodiscard]] actors::Channel<actors::Activation::Backlog> ask_for_backlogs(
    actors::ActorSystem& system, const std::vector<base::ActorId>& all, base::Duration wait);

/// Looks at a local actor, or at the workers of a pool. Leaves out those whose handler does not
/// return soon.
[[nodiscard]] actors::Task<Stashed> count_stashed(actors::ActorSystem& system, base::ActorId actor);
void conclude_from_stash(control::WhyReply& reply, const Stashed& stashed);

}  // namespace troupe::node
