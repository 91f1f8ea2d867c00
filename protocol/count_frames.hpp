#pragma once

#include <cstdint>

#include "protocol/control_protocol.hpp"

namespace troupe::node {

/// Asks the actor that stands for a client how many frames its node has got from that client.
struct CountFrames {
  using Reply = std::uint64_t;
  TROUPE_MESSAGE(CountFrames)
};

}  // namespace troupe::node
