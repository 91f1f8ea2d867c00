#include "cli/commands/command_ids.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <sstream>

namespace troupe::cli {

std::vector<std::string> take_command_differences(node::control::StatusReply& status) {
  using NodesByHash = std::map<std::string, std::vector<std::string>>;
  std::map<std::string, NodesByHash> pools;
  for (auto& member : status.members) {
    // The label `version`, before the slash, may have blanks too.
    const std::size_t start = member.build.find(' ', member.build.rfind('/') + 1);
    if (start == std::string::npos) {
      continue;
    }
    std::istringstream ids{member.build.substr(start)};
    for (std::string id; ids >> id;) {
      pools[id.substr(0, id.find('='))][id].push_back(member.name);
    }
    member.build.resize(start);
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
