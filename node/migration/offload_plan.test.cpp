#include "node/migration/offload_plan.hpp"

#include <gtest/gtest.h>

#include <map>

namespace troupe::node {
namespace {

NodeLoad loaded_node(const std::string& name, double load, const std::string& kind = "job/*") {
  NodeLoad node{.load = load, .workers = 2};
  node.member.id = {name, 1};
  node.member.hosts = {kind};
  return node;
}

/// Each has one actor that always wants a worker. They share two.
std::vector<SlotLoad> hot_slots(int count) {
  std::vector<SlotLoad> slots(static_cast<std::size_t>(count), {"job/*#1", "job/*", 2.0 / count});
  return slots;
}

std::map<std::string, int> gifts(const std::vector<Offload>& plan) {
  std::map<std::string, int> counts;
  for (const Offload& offload : plan) {
    ++counts[offload.to.member.id.name];
  }
  return counts;
}

TEST(OffloadPlan, SpreadsHotSlotsUntilNobodyWaits) {
  const auto plan = plan_offloads(loaded_node("a", 4), hot_slots(8),
                                  {loaded_node("b", 0), loaded_node("c", 0), loaded_node("d", 0)});
  EXPECT_EQ(gifts(plan), (std::map<std::string, int>{{"b", 2}, {"c", 2}, {"d", 2}}));
}

TEST(OffloadPlan, GivesNotTooMuchIfTheSamplesAreUneven) {
  std::vector<SlotLoad> slots;
  for (const double busy : {0.36, 0.34, 0.3, 0.28, 0.2, 0.18, 0.17, 0.17}) {
    slots.push_back({"job/*#1", "job/*", busy});
  }
  const auto plan = plan_offloads(loaded_node("a", 4), slots,
                                  {loaded_node("b", 0), loaded_node("c", 0), loaded_node("d", 0)});
  EXPECT_EQ(plan.size(), 6U);
}

TEST(OffloadPlan, OverloadsNoOtherNode) {
  EXPECT_EQ(plan_offloads(loaded_node("a", 4), hot_slots(8), {loaded_node("b", 0.5)}).size(), 1U);
  EXPECT_TRUE(plan_offloads(loaded_node("a", 4), hot_slots(8), {loaded_node("b", 1.5)}).empty());
}

TEST(OffloadPlan, NeedsANodeThatHostsTheKindAndHasHalfTheLoad) {
  const std::vector<SlotLoad> warm(40, {"job/*#1", "job/*", 0.05});
  EXPECT_TRUE(plan_offloads(loaded_node("a", 1.5), warm, {loaded_node("b", 0.8)}).empty());
  EXPECT_TRUE(plan_offloads(loaded_node("a", 1.5), warm, {loaded_node("b", 0, "other/*")}).empty());
  EXPECT_FALSE(plan_offloads(loaded_node("a", 1.5), warm, {loaded_node("b", 0.7)}).empty());
}

TEST(OffloadPlan, GivesTheBusiestFirstAndFewAtOnce) {
  std::vector<SlotLoad> slots(200, {"job/*#1", "job/*", 0.005});
  slots.push_back({"job/*#2", "job/*", 0.2});
  const auto plan = plan_offloads(loaded_node("a", 4), slots, {loaded_node("b", 0)});
  ASSERT_EQ(plan.size(), offloaded_slots_max);
  EXPECT_EQ(plan.front().slot.slot, "job/*#2");
}

}  // namespace
}  // namespace troupe::node
