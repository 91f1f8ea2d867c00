#include "cli/commands/command_ids.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

namespace troupe::cli {

std::vector<std::string> command_differences(const node::control::StatusReply& status) {
  using NodesByHash = std::map<std::string, std::vector<std::string>>;
  std::map<std::string, NodesByHash> pools;
  for (const auto& member : status.members) {
    for (const std::string& id : member.commands) {
      pools[id.substr(0, id.find('='))][id].push_back(member.name);
    }
  }
  std::vector<std::string> sentences;
  for (const auto& [pool, hashes] : pools) {
    std::vector<std::string> groups;
    for (const auto& [hash, nodes] : hashes) {
      groups.push_back(fmt::format("{}", fmt::join(nodes, ", ")));
    }
    if (groups.size() > 1) {
      std::ranges::sort(groups);
      sentences.push_back(fmt::format("the pool {} has different commands: one on {}", pool,
                                      fmt::join(groups, "; another on ")));
    }
  }
  return sentences;
}

}  // namespace troupe::cli
