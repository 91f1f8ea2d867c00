#pragma once

#include "actors/actor_system.hpp"
#include "protocol/control_protocol.hpp"

// The part of `troupe why` that tells what an empty mailbox hides: handlers that wait or crash.

namespace troupe::node {

class NodeCore;

/// Adds the last crash on this node of the actor, or of a pool's worker, if it is recent.
void add_crashes(control::WhyReply& reply, actors::ActorSystem& system);

// These do not change the reply about a pool or a service of the node.

/// Adds the open handlers and the recent crashes of an actor of this node.
[[nodiscard]] actors::Task<> add_handlers(NodeCore& core, control::WhyReply& reply);
/// Adds a delivery that fails at the actor. Only its sender knows of it between the attempts, so
/// `service`, this node's control service, asks all nodes.
[[nodiscard]] actors::Task<> add_failing_delivery(actors::AnyRef service, control::WhyReply& reply);

}  // namespace troupe::node
