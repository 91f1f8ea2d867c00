#pragma once

#include "actors/durable/runtime_messages.hpp"

// Requests that the runtime sends for an actor. They do not wait until its state is stored.

namespace troupe::actors {

/// Calls `on_reply` once, maybe at once.
void send_request(const AnyRef& to, Envelope message, base::Duration timeout, OnReply on_reply);

}  // namespace troupe::actors
