#pragma once

#include "cluster-tests/all-features/history.hpp"
#include "node/node.hpp"

/// Watches, and references from self(). The usher of each node asks a visitor for its self(), and
/// often lets it fall asleep. Then it greets it, watches it, sends it away, and wakes it again.
namespace troupe::all_features {

void host_visits(node::Node& node, History& history, const actors::SpawnOptions& options);
void spawn_usher(node::Node& node, History& history);

}  // namespace troupe::all_features
