#pragma once

#include <functional>

#include "actors/coroutine/task.hpp"
#include "node/monitoring/job_watch.hpp"

namespace troupe::node {

class NodeCore;

/// The workers of this node, and the worker slots of the external ones whose names it holds. For
/// the cluster thread. What a name or a crew does not tell in time is left out.
[[nodiscard]] actors::Task<WorkerCounts> count_pool_workers(NodeCore& core);

/// A function for the cluster thread that keeps actors::PoolNames up to date while it lives.
[[nodiscard]] std::function<void()> make_pool_namer(NodeCore& core);

}  // namespace troupe::node
