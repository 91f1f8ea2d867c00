#pragma once

#include <cstdint>

#include "actors/actor_system.hpp"
#include "actors/jobs/pool_rules.hpp"
#include "protocol/work_protocol.hpp"

// What `why` says of a pool, and of a name for workers that are no actors.

namespace troupe::node {

/// Whether the explained actor is a pool that runs.
[[nodiscard]] bool is_pool(const control::WhyReply& reply);

/// For a pool of this node: adds the messages that it has given to workers, such as asks.
[[nodiscard]] actors::Task<> add_pool_messages(actors::ActorSystem& system,
                                               control::WhyReply& reply);

/// Adds the jobs for the name from the whole cluster. Unless `is_surely_pool`, the reply stays as
/// it is if no job is known. `service` is the control service of this node.
[[nodiscard]] actors::Task<> add_pool_jobs(actors::AnyRef service, const actors::PoolRules& rules,
                                           control::WhyReply& reply, bool is_surely_pool);

}  // namespace troupe::node
