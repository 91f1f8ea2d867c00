#pragma once

#include <string>

#include "cli/problem.hpp"

namespace troupe::cli {

/// The settings of a node that say where its store is. Each is empty if it is not set.
struct NodeSettings {
  std::string cluster;
  std::string store;
  std::string data;
};

/// Reads them from the file of TROUPE_CONFIG. It does not check the other keys, which may be those
/// of another release.
[[nodiscard]] Checked<NodeSettings> read_node_settings(const std::string& path);

}  // namespace troupe::cli
