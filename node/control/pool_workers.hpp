#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "actors/coroutine/task.hpp"

namespace troupe::node {

class NodeCore;

/// By actors::WorkBook::group_of(): the workers of this node, and the places of the external ones
/// whose names it holds. For the cluster thread. A name that gets no turn in time is left out.
[[nodiscard]] actors::Task<std::map<std::string, std::uint64_t>> count_pool_workers(NodeCore& core);

/// A function for the cluster thread that keeps actors::PoolNames up to date while it lives.
[[nodiscard]] std::function<void()> make_pool_namer(NodeCore& core);

}  // namespace troupe::node
