#pragma once

#include "cluster-tests/all-features/history.hpp"
#include "node/node.hpp"

namespace troupe::all_features {

/// Starts an actor that does what an operator does during the load: it reads `top` and `events`,
/// and listens to the news. It notes what it finds wrong in the history.
void spawn_lookout(node::Node& node, History& history);

}  // namespace troupe::all_features
