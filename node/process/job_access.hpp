#pragma once

#include <string>

#include "node/config/config.hpp"

// How the jobs of a node reach it as clients; see actors::detail::ClusterAccess.

namespace troupe::node {

/// HOST:PORT on this machine. `advertised` is the address of the started node for other nodes.
[[nodiscard]] std::string server_for_jobs(const Config& config, const std::string& advertised);

/// FOLDER/NODE.key, whether or not the node has a key of its own. Empty if it has no keys.
[[nodiscard]] std::string keys_for_jobs(const Config& config);

}  // namespace troupe::node
