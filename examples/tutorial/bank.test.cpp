// Chapter 6: tests of the bank, without threads and without waiting.
#include "bank.hpp"

#include <gtest/gtest.h>

#include <troupe/cluster_testing.hpp>
#include <troupe/testing.hpp>

using namespace std::chrono_literals;

TEST(Bank, PaysAScheduledTransferOnItsDay) {
  troupe::testing::TestSystem system;
  system.host<Account>("account/*");
  const auto ada = system.find<Account>("account", "ada");
  const auto bob = system.find<Account>("account", "bob");
  ASSERT_TRUE(system.ask(ada, Deposit{500}).ok());
  ASSERT_TRUE(system.ask(ada, Schedule{24h, {"rent", "bob", 200}}).ok());

  system.advance(23h);
  EXPECT_EQ(system.ask(bob, GetBalance{}).value(), 0);
  system.advance(2h);
  EXPECT_EQ(system.ask(bob, GetBalance{}).value(), 200);
}

TEST(Bank, LosesNoCentWhileNodesFail) {
  troupe::testing::for_each_seed(20, [](std::uint64_t seed) {
    const auto prepare = [](troupe::Node& node) { node.host<Account>("account/*"); };
    troupe::testing::Cluster cluster{seed, prepare};
    const auto ada = cluster.find<Account>("account", "ada");
    const auto bob = cluster.find<Account>("account", "bob");
    ASSERT_TRUE(cluster.ask(ada, Deposit{500}).ok());

    cluster.begin_faults();
    for (int i = 0; i < 20; ++i) {
      ASSERT_TRUE(cluster.ask(ada, Transfer{std::to_string(i), "bob", 10}, 1min).ok());
    }
    cluster.end_faults();
    EXPECT_EQ(cluster.ask(ada, GetBalance{}).value(), 300);
    EXPECT_EQ(cluster.ask(bob, GetBalance{}).value(), 200);
  });
}
