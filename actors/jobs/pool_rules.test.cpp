#include "actors/jobs/pool_rules.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

TEST(PoolRules, TakeWhatAPoolLeavesOpenFromItsPatterns) {
  PoolRules rules;
  const std::uint64_t version = rules.version();
  rules.set({{"render/*", {base::WallTime{}, 1, 1.0}},
             {"render/gpu/*", {.running_max = 2, .per_second = 2.0}},
             {"render/gpu/big", {.per_second = 0.0}}});
  EXPECT_NE(rules.version(), version);
  EXPECT_EQ(rules.of("render/gpu/big"), (PoolRule{base::WallTime{}, 2, 0.0}));
  EXPECT_TRUE(rules.is_paused("render/cpu") && rules.is_paused("render/*"));
  for (const char* other : {"render", "renderers", "", "/", "/render/a"}) {
    EXPECT_EQ(rules.of(other), PoolRule{}) << other;
  }
}

TEST(PoolRules, ReplaceOnlyTheGivenRules) {
  PoolRules rules;
  rules.set({{"a", {.running_max = 1}}, {"b", {.running_max = 2}}, {"c", {.running_max = 3}}});
  rules.set({{"a", {}}, {"b", {.per_second = 2.0}}});
  EXPECT_EQ(rules.all(), (PoolRules::All{{"b", {.per_second = 2.0}}, {"c", {.running_max = 3}}}));
}

}  // namespace
}  // namespace troupe::actors
