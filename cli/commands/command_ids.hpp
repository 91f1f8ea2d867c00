#pragma once

#include <string>
#include <vector>

#include "protocol/control_protocol.hpp"

namespace troupe::cli {

/// A sentence for each pool whose command differs between members.
[[nodiscard]] std::vector<std::string> command_differences(
    const node::control::StatusReply& status);

}  // namespace troupe::cli
