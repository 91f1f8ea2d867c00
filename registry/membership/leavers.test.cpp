#include "registry/membership/leavers.hpp"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "registry/member.hpp"

namespace troupe::registry {
namespace {

/// A node is a letter, and "a" is the oldest.
struct BrokenNetwork {
  std::string nodes = "abcde";
  std::string links{};  ///< such as "ab ac"
  std::string rare_hosts{};
  std::size_t waiting = 0;
  std::string leavers{};  ///< "none": there is no result
};

std::string leavers_in(const BrokenNetwork& network) {
  const auto id_of = [](char node) {
    return base::NodeId{{node}, static_cast<std::uint64_t>(node)};
  };
  std::vector<Member> members;
  for (const char node : network.nodes) {
    members.push_back({.id = id_of(node), .hosts = {"usual"}, .state = MemberState::up});
    if (network.rare_hosts.find(node) != std::string::npos) {
      members.back().hosts.emplace_back("rare");
    }
  }
  std::set<BrokenLink> links;
  std::istringstream words{network.links};
  for (std::string link; words >> link;) {
    links.emplace(id_of(link.at(0)), id_of(link.at(1)));
  }
  const auto leavers = choose_leavers(members, links, network.waiting);
  std::string names = leavers ? "" : "none";
  for (const base::NodeId& id : leavers.value_or(std::set<base::NodeId>{})) {
    names += id.name;
  }
  return names;
}

TEST(Leavers, AreTheWorstMembersIfHalfRemain) {
  const std::vector<BrokenNetwork> networks{
      {.leavers = ""},
      {.links = "ab", .leavers = "b"},
      {.links = "ab", .rare_hosts = "b", .leavers = "a"},
      {.nodes = "abc", .links = "ab", .waiting = 4, .leavers = "b"},
      {.links = "ab ac ad", .leavers = "a"},
      {.links = "ab ac", .rare_hosts = "a", .leavers = "bc"},
      {.links = "ac ad bc bd", .leavers = "cd"},
      {.links = "ac bd", .rare_hosts = "cd", .leavers = "ad"},
      // Without e, the worst, two more would have to leave.
      {.links = "ab be ce cd", .leavers = "bc"},
      {.links = "ab bc cd de ae", .leavers = "none"},
      {.links = "ac ad bc bd", .waiting = 2, .leavers = "none"},
  };
  for (const BrokenNetwork& network : networks) {
    EXPECT_EQ(leavers_in(network), network.leavers) << network.links;
  }
}

}  // namespace
}  // namespace troupe::registry
