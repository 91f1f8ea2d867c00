#pragma once

#include <string>
#include <vector>

#include "protocol/control_protocol.hpp"

namespace troupe::cli {

/// A sentence for each pool whose command differs between members. Nodes up to 0.4.0 send no
/// hashes, and are not compared.
[[nodiscard]] std::vector<std::string> command_differences(
    const node::control::StatusReply& status);

}  // namespace troupe::cli
