#pragma once

#include "cluster-tests/all-features/client.hpp"

/// Single jobs that expire after seconds. An actor on each node retries them just when they expire,
/// and uses their ids again. It checks that no batch goes early, or with a job that has yet to run.
namespace troupe::all_features {

void host_leaflets(node::Node& node, History& history);
void spawn_leafleter(node::Node& node, History& history, ClientOptions options);

}  // namespace troupe::all_features
