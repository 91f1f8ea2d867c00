#pragma once

#include <string>

#include "actors/actor_system.hpp"

// The kit runs a worker with SpawnOptions::own_process inside the test, where it can do more than
// on a node.

namespace troupe::testing::detail {

/// Throws Failure if the class has a message that such a worker cannot take or answer.
void check_process_messages(const std::string& names, const actors::ActorType& type);
/// The actors of the returned factory throw when they use names, and so do their children.
[[nodiscard]] actors::ActorFactory as_process_worker(actors::ActorFactory factory);

}  // namespace troupe::testing::detail
