#pragma once

#include "actors/actor_system.hpp"
#include "node/control_protocol.hpp"

// How the control service reaches the messages that an actor of this node has given to deliver().

namespace troupe::node {

/// Adds them to the explanation of an actor. Leaves them out if the actor gets no turn soon.
[[nodiscard]] actors::Task<control::WhyReply> add_deliveries(actors::ActorSystem& system,
                                                             control::WhyReply reply);

/// Carries out a control::Recall. `sender` is 0 if no actor runs under the name.
void recall_delivery(actors::ActorSystem& system, base::ActorId sender,
                     const control::Recall& recall, actors::ReplyTo<control::DeliveryRow> reply);

}  // namespace troupe::node
