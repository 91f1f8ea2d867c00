#pragma once

#include <memory>

#include "actors/actor_system.hpp"
#include "protocol/stream_protocol.hpp"

namespace troupe::node {

/// Lets an actor of this node read a stream for a client. It keeps `held` until it ends.
void read_stream(actors::ActorSystem& system, const actors::RefResolver& resolver,
                 const control::ReadStream& request, actors::ReplyTo<control::StreamItems> reply,
                 const std::shared_ptr<void>& held = {});

}  // namespace troupe::node
