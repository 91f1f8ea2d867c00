#pragma once

#include "actors/actor_system.hpp"
#include "actors/coroutine/task.hpp"
#include "node/work/work_scan.hpp"

namespace troupe::node {

/// Carries out a request in the turn of each sender of this node, a few thousand at a time. A
/// change counts when it is stored.
///
/// It gives up on senders that are busy for a second, and does not change their work later. They
/// are not in `visited`. If the store cannot tell their work, the result names them as unknown.
[[nodiscard]] actors::Task<ScanResult> scan_awake_senders(actors::ActorSystem& system,
                                                          ScanWork request, bool has_store);

}  // namespace troupe::node
