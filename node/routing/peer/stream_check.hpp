#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/bytes.hpp"

namespace troupe::actors {
class ActorSystem;
}

namespace troupe::node {

/// The same text for each encoding of one stream's handle. Empty if these bytes are no handle.
[[nodiscard]] std::string text_of_stream(base::ByteView body);

/// Finds out whether the actor with this name declares a stream as its reply to this message. The
/// bytes of a reply cannot tell, because an actor may repeat what a client has sent.
///
/// Calls `done` once, on any thread, unless the system ends first.
void check_reply_is_stream(actors::ActorSystem& system, std::string name, std::uint32_t type,
                           const std::function<void(bool)>& done);

}  // namespace troupe::node
