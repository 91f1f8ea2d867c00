#include "registry/slots.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>

namespace troupe::registry {
namespace {

std::vector<Member> nodes(std::size_t count) {
  std::vector<Member> members;
  for (std::size_t i = 1; i <= count; ++i) {
    members.push_back({.id = {"n" + std::to_string(i), i},
                       .address = {},
                       .labels = {},
                       .hosts = {"account/*"},
                       .state = MemberState::up});
  }
  return members;
}

TEST(Slots, BelongToTheLongestPatternThatFits) {
  const std::set<std::string, std::less<>> kinds{"plant", "plant/*", "plant/north/*", "/*"};
  EXPECT_EQ(host_of("plant", kinds), "plant");
  EXPECT_EQ(host_of("plant/south", kinds), "plant/*");
  EXPECT_EQ(host_of("plant/north", kinds), "plant/*");
  EXPECT_EQ(host_of("plant/north/a/b", kinds), "plant/north/*");
  for (const char* name : {"planted", "plant/", "/", "/x", "", "*"}) {
    EXPECT_EQ(host_of(name, kinds), "") << name;
  }
  EXPECT_EQ(key_of("plant/north/a/b", "plant/north/*"), "a/b");
  EXPECT_EQ(key_of("plant", "plant"), "");
}

TEST(Slots, AreEquallyFull) {
  std::map<std::string, int> loads;
  for (int i = 0; i < 100'000; ++i) {
    const std::string slot = slot_of("account/" + std::to_string(i), "account/*");
    EXPECT_TRUE(is_slot(slot));
    ++loads[slot];
  }
  EXPECT_EQ(loads.size(), slots_of_a_pattern);
  const auto [least, most] = std::minmax_element(
      loads.begin(), loads.end(), [](const auto& a, const auto& b) { return a.second < b.second; });
  EXPECT_GT(least->second, 300);
  EXPECT_LT(most->second, 500);
  EXPECT_FALSE(is_slot("account/7"));
  EXPECT_EQ(slot_number("account/*#255"), 255U);
}

std::vector<Member> weighted_nodes(std::size_t count, std::size_t weight_max) {
  std::vector<Member> members = nodes(count);
  for (std::size_t i = 0; i < count; ++i) {
    members[i].labels[weight_label] = std::to_string(1 + i % weight_max);
  }
  return members;
}

TEST(Slots, GiveEachNodeTheFloorOrTheCeilingOfItsShare) {
  for (const std::size_t count : {1U, 2U, 3U, 7U, 24U, 48U, 63U, 64U, 100U}) {
    for (const std::size_t weight_max : {1U, 5U}) {
      std::vector<Member> members = weighted_nodes(count, weight_max);
      const auto deal = deal_slots("account/*", members);
      double all = 0;
      for (const Member& member : members) {
        all += weight_of(member);
      }
      for (const Member& member : members) {
        const auto slots = static_cast<double>(std::ranges::count(deal, member.id));
        EXPECT_NEAR(slots, 256 * weight_of(member) / all, 0.9999) << count;
      }
      std::ranges::reverse(members);
      EXPECT_EQ(deal_slots("account/*", members), deal);
    }
  }
}

TEST(Slots, MoveLittleBetweenNodesWithWeights) {
  for (const std::size_t count : {3U, 10U, 30U, 63U}) {
    const auto before = deal_slots("account/*", weighted_nodes(count, 1));
    const auto after = deal_slots("account/*", weighted_nodes(count + 1, 1));
    std::size_t moved = 0;
    for (std::size_t i = 0; i < slots_of_a_pattern; ++i) {
      moved += before[i] != after[i] ? 1 : 0;
    }
    EXPECT_LE(moved, slots_of_a_pattern / (count + 1) + 24) << count;
  }
}

TEST(Slots, GoOnlyToNodesThatHostThePattern) {
  auto members = nodes(3);
  members[0].hosts = {"account", "other/*"};
  members[1].state = MemberState::suspect;
  for (const base::NodeId& node : deal_slots("account/*", members)) {
    EXPECT_EQ(node.name, "n3");
  }
  members[2].leaving = true;
  EXPECT_TRUE(deal_slots("account/*", members).empty());
}

}  // namespace
}  // namespace troupe::registry
