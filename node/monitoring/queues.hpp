#pragma once

#include <vector>

#include "actors/actor_system.hpp"
#include "protocol/watch_protocol.hpp"

namespace troupe::node {

inline constexpr std::size_t top_actors_max = 100;

/// The actors of each kind with the longest mailboxes, and those with the oldest open asks. An
/// actor may come several times. Lets other work of its thread run in between.
[[nodiscard]] actors::Task<std::vector<control::ActorLoad>> walk_queues(
    actors::ActorSystem& system);

}  // namespace troupe::node
