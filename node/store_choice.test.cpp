#include "node/store_choice.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace troupe::node {
namespace {

Config with_default(std::vector<std::string> seeds = {}) {
  Config config;
  config.listen = "tcp://127.0.0.1:7400";
  config.seeds = std::move(seeds);
  config.default_store = "folder";
  return config;
}

TEST(StoreChoice, TakesTheDefaultOnlyForWorkToKeep) {
  EXPECT_EQ(choose_store(with_default(), true, 1).where, "folder");
  EXPECT_EQ(choose_store(with_default(), false, 1).where, "");
  EXPECT_EQ(choose_store(Config{}, true, 1).where, "");
}

TEST(StoreChoice, PrefersEachSettingToTheDefault) {
  Config config = with_default();
  config.data = "data";
  EXPECT_EQ(choose_store(config, true, 1).where, "");
  config.store = "temporary:";
  EXPECT_EQ(choose_store(config, true, 1).where, "temporary:");
}

TEST(StoreChoice, GivesTheDefaultOnlyToANodeAmongItsSeeds) {
  for (const char* other : {"tcp://127.0.0.1:7401", "tcp://127.0.0.2:7400", "file:///none"}) {
    EXPECT_EQ(choose_store(with_default({other}), true, 1).where, "") << other;
  }
  for (const char* own : {"tcp://127.0.0.1:7400", "tcp://localhost:7400", "dns://localhost:7400"}) {
    const auto chosen = choose_store(with_default({"tcp://127.0.0.1:7401", own}), true, 1);
    EXPECT_EQ(chosen.where, "folder") << own;
    EXPECT_TRUE(chosen.may_join_other) << own;
  }
}

TEST(StoreChoice, KnowsANodeByEachAddressThatLeadsToIt) {
  Config everywhere = with_default({"tcp://127.0.0.2:7400"});
  everywhere.listen = "tcp://0.0.0.0:7400";
  EXPECT_EQ(choose_store(everywhere, true, 1).where, "folder");

  Config forwarded = with_default({"tcp://127.0.0.9:80"});
  forwarded.advertise = "tcp://127.0.0.9:80";
  EXPECT_EQ(choose_store(forwarded, true, 1).where, "folder");
}

}  // namespace
}  // namespace troupe::node
