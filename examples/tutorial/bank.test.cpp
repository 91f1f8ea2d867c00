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

TEST(Bank, AnswersATransferThatEndsWhereItBegan) {
  troupe::testing::TestSystem system;
  system.host<Account>("account/*");
  const auto ada = system.find<Account>("account", "ada");
  ASSERT_TRUE(system.ask(ada, Deposit{500}).ok());
  ASSERT_TRUE(system.ask(system.find<Account>("account", "bob"), Close{}).ok());

  EXPECT_EQ(system.ask(ada, Transfer{"to herself", "ada", 200}).value(), 500);
  EXPECT_EQ(system.ask(ada, Transfer{"gift", "bob", 200}).error().reason, "the account is closed");
  EXPECT_FALSE(system.ask(ada, Schedule{1h, {"", "ada", 200}}).ok());
  ASSERT_TRUE(system.ask(ada, Schedule{1h, {"rent", "bob", 200}}).ok());
  system.advance(2h);
  EXPECT_EQ(system.ask(ada, GetBalance{}).value(), 500);
}

TEST(Bank, LosesNoCentWhileNodesFail) {
  troupe::testing::for_each_seed(20, [](std::uint64_t seed) {
    const auto prepare = [](troupe::Node& node) { node.host<Account>("account/*"); };
    troupe::testing::Cluster cluster{seed, prepare};
    const auto ada = cluster.find<Account>("account", "ada");
    const auto bob = cluster.find<Account>("account", "bob");
    ASSERT_TRUE(cluster.ask(ada, Deposit{450}).ok());  // enough for 15 transfers

    cluster.begin_faults();
    int paid = 0;
    for (int i = 0; i < 10; ++i) {
      auto rent = ada.ask(Transfer{"rent " + std::to_string(i), "bob", 30}, 1min);
      auto loan = ada.ask(Transfer{"loan " + std::to_string(i), "bob", 30}, 1min);
      paid += rent.get().ok() ? 30 : 0;
      paid += loan.get().ok() ? 30 : 0;
    }
    cluster.end_faults();
    EXPECT_EQ(paid, 450);
    EXPECT_EQ(cluster.ask(ada, GetBalance{}).value(), 0);
    EXPECT_EQ(cluster.ask(bob, GetBalance{}).value(), 450);
  });
}
