#pragma once

#include "cluster-tests/all-features/client.hpp"

/// Planned work. A producer on each node submits serials: a first batch with a delay and a limit,
/// two batches after it, and one after those. Some fail and are retried, some are cancelled, and
/// some find no worker in time. Their episodes make checkpoints. It also sets a schedule, and has a
/// studio deliver delayed jobs. In the end, the producer of n1 checks all of that.
namespace troupe::all_features {

void host_serials(node::Node& node, History& history, const actors::SpawnOptions& options);
void spawn_producer(node::Node& node, History& history, ClientOptions options);

}  // namespace troupe::all_features
