#pragma once

#include "cluster-tests/all-features/history.hpp"
#include "node/node.hpp"

/// Flows with slow consumers. On each node a minstrel publishes bursts of numbered verses, which
/// overflow the mailboxes of its listeners. They note each "silent_gap". The minstrel also has a
/// stream open, which must be in order, and whole unless it ends with an error.
namespace troupe::all_features {

void host_ballads(node::Node& node, History& history);
void spawn_minstrel(node::Node& node, History& history, Id number);

}  // namespace troupe::all_features
