#pragma once

#include "cluster-tests/all-features/history.hpp"
#include "node/node.hpp"

/// Rooms that fail over. Each awaits its first save before its first message, and is then
/// "furnished". Under load it leaves and joins its topic whenever it has been idle beside its
/// ticks. In the end it must be "lively" without a message: it hears what it publishes.
namespace troupe::all_features {

struct OpenLounge {
  TROUPE_MESSAGE(OpenLounge)
};

void host_lounges(node::Node& node, History& history, actors::SpawnOptions options);

}  // namespace troupe::all_features
