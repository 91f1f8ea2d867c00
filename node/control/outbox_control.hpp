#pragma once

#include "actors/actor_system.hpp"
#include "protocol/control_protocol.hpp"

// How the control service reaches the messages that an actor has given to deliver() and remind().

namespace troupe::node {

/// Adds them to the explanation of an actor of this node, or of one that sleeps. They are unknown
/// if neither the actor nor the store answers soon. The store may be null.
[[nodiscard]] actors::Task<> add_pending(actors::ActorSystem& system,
                                         base::Result<base::StateStore*> store,
                                         control::WhyReply& reply);

/// Calls `done` once, on a thread of the store.
void read_pending(base::StateStore* store, const std::string& name, base::WallTime now,
                  const base::StateStore::Callback<control::PendingWork>& done);

/// Carries out a control::Recall. `sender` is 0 if no actor runs under the name.
void recall_delivery(actors::ActorSystem& system, base::ActorId sender,
                     const control::Recall& recall, actors::ReplyTo<control::DeliveryRow> reply);

}  // namespace troupe::node
