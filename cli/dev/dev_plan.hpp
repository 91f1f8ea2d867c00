#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/dev/children.hpp"

namespace troupe::cli {

/// The common settings of the nodes.
struct DevSetup {
  std::string program;  ///< path of trouped, or of the user's program
  std::string cluster;
  std::string data;  ///< folder; each node gets one in it, and all share another
  std::vector<std::uint16_t> ports;
  std::string keys = {};  ///< folder of the cluster's keys; empty: none
  std::vector<std::uint16_t> http_ports{};  ///< one for each node, or none
  std::vector<std::string> arguments{};     ///< the last words of each command
};

/// One command for each port: n1, n2 …, with all addresses as seeds.
[[nodiscard]] std::vector<ChildCommand> plan_nodes(const DevSetup& setup);

/// tcp://127.0.0.1:PORT, in the order of the ports.
[[nodiscard]] std::vector<std::string> dev_addresses(const std::vector<std::uint16_t>& ports);

/// The greeting for the terminal, with commands to try. They use the first port. Only trouped
/// has the demo's actors.
[[nodiscard]] std::string dev_greeting(const std::string& cluster,
                                       const std::vector<std::uint16_t>& ports,
                                       const std::vector<std::uint16_t>& http_ports = {},
                                       bool has_demo = true);

}  // namespace troupe::cli
