#include "node/migration/failing_slots.hpp"

#include <gtest/gtest.h>

#include <set>

#include "registry/slots.hpp"

namespace troupe::node {
namespace {

std::vector<registry::Member> hosts_of_accounts(int count) {
  std::vector<registry::Member> members;
  for (int i = 1; i <= count; ++i) {
    registry::Member& member = members.emplace_back();
    member.id = {"n" + std::to_string(i), 1};
    member.hosts = {"account/*"};
    member.state = registry::MemberState::up;
  }
  return members;
}

/// The name of the next host, or empty.
std::string host_after(const std::string& from, const std::vector<registry::Member>& members,
                       std::size_t slot = 0, std::uint32_t moved_before = 0) {
  registry::Record record;
  record.kind = "account/*";
  record.name = registry::slot_name(record.kind, slot);
  const auto host = FailingSlots::next_host(record, {from, 1}, members, moved_before);
  return host.value_or(base::NodeId{}).name;
}

TEST(FailingSlots, VisitEachHostBeforeTheyReturn) {
  std::set<std::string> visited;
  std::string at = "n1";
  for (int i = 0; i < 5; ++i) {
    at = host_after(at, hosts_of_accounts(5));
    visited.insert(at);
  }
  EXPECT_EQ(visited.size(), 5U);
  EXPECT_EQ(at, "n1");
}

TEST(FailingSlots, TryAnotherHostEachTimeTheyLeaveTheSameOne) {
  std::set<std::string> tried;
  for (std::uint32_t moves = 0; moves < 4; ++moves) {
    tried.insert(host_after("n1", hosts_of_accounts(4), 0, moves));
  }
  EXPECT_EQ(tried, (std::set<std::string>{"n2", "n3", "n4"}));
}

TEST(FailingSlots, SpreadOverAllOtherHosts) {
  std::map<std::string, int> counts;
  for (std::size_t slot = 0; slot < registry::slots_of_a_pattern; ++slot) {
    ++counts[host_after("n1", hosts_of_accounts(5), slot)];
  }
  for (const auto& [node, count] : counts) {
    EXPECT_LT(count, 90) << node;
  }
}

TEST(FailingSlots, GoOnlyToAHostThatTakesNames) {
  std::vector<registry::Member> members = hosts_of_accounts(4);
  members[0].cordoned = true;
  members[1].hosts = {};
  members[2].state = registry::MemberState::suspect;
  EXPECT_EQ(host_after("n1", members), "n4");
  EXPECT_EQ(host_after("n4", members), "");
}

}  // namespace
}  // namespace troupe::node
