// Clusters whose nodes were started with other leases than the default, or with different ones.

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "registry/testing/simulation.hpp"

namespace troupe::registry {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Holders = std::vector<std::string>;

/// Three machines, so that no process is known to be dead. The name "x" runs on n2.
class Leases : public ::testing::Test {
 protected:
  void begin(const std::vector<base::Duration>& leases) {
    for (std::size_t i = 0; i < leases.size(); ++i) {
      start("n" + std::to_string(i + 1), leases[i]);
    }
    cluster_.claim("n1",
                   Claim{.name = "x", .kind = "counter", .respawn = true, .placement = "node:n2"});
    cluster_.run_for(seconds{1});
    ASSERT_EQ(cluster_.holders("x"), Holders{"n2"});
  }
  void start(const std::string& node, base::Duration lease) {
    cluster_.set_lease(lease);
    cluster_.start_node(node);
    cluster_.run_for(seconds{2});
  }
  /// The time until another node than n2 acts as "x".
  base::Duration failover() {
    const base::TimePoint fault = cluster_.now();
    while ((cluster_.holders("x").empty() || cluster_.holders("x") == Holders{"n2"}) &&
           cluster_.now() < fault + seconds{90}) {
      cluster_.run_for(milliseconds{20});
    }
    return cluster_.now() - fault;
  }
  void expect_lease(base::Duration lease) {
    for (const std::string node : {"n1", "n2", "n3"}) {
      EXPECT_EQ(cluster_.cluster(node).lease(), lease) << node;
    }
  }
  void TearDown() override { EXPECT_EQ(cluster_.problems(), std::vector<std::string>{}); }

  testing::Simulation cluster_{1, {.seeds = {"tcp://n1", "tcp://n2"}}, {.proves_death = false}};
};

TEST_F(Leases, ThatAreShortMoveTheNamesOfALostMachineSooner) {
  begin({seconds{1}, seconds{1}, seconds{1}});
  cluster_.crash("n2", true);
  EXPECT_LT(failover(), milliseconds{1600});
}

TEST_F(Leases, ThatAreLongOutlastAFrozenNodeAndAnAbsentStore) {
  begin({seconds{20}, seconds{20}, seconds{20}});
  const std::uint64_t epoch = cluster_.cluster("n1").find("x")->epoch;
  cluster_.freeze("n2", seconds{17});
  cluster_.run_for(seconds{25});
  cluster_.stop_store(seconds{17});
  cluster_.run_for(seconds{16});
  EXPECT_EQ(cluster_.holders("x"), Holders{"n2"});
  EXPECT_EQ(cluster_.cluster("n1").find("x")->epoch, epoch);
}

TEST_F(Leases, ThatAreLongStillEndWhenANodeIsCutOffFromTheOthers) {
  begin({seconds{20}, seconds{20}, seconds{20}});
  cluster_.partition({{"n1", "n3"}, {"n2"}});
  const base::Duration time = failover();
  EXPECT_GT(time, seconds{17});
  EXPECT_LT(time, seconds{45}) << "one lease of silence, and one without a renewal";
}

TEST_F(Leases, AreTheLongestThatALivingNodeWants) {
  begin({seconds{1}, seconds{20}, seconds{3}});
  expect_lease(seconds{20});
  cluster_.cut_store("n2", seconds{60});
  const base::Duration time = failover();
  EXPECT_GT(time, seconds{20});
  EXPECT_LT(time, seconds{25});
  cluster_.run_for(seconds{2});
  EXPECT_EQ(cluster_.cluster("n1").lease(), seconds{3});
}

TEST_F(Leases, ChangeInARollingRestart) {
  begin({seconds{3}, seconds{3}, seconds{3}});
  for (const base::Duration lease : {seconds{10}, seconds{1}}) {
    for (const std::string node : {"n1", "n2", "n3"}) {
      cluster_.leave(node);
      cluster_.run_for(seconds{13});
      start(node, lease);
      EXPECT_EQ(cluster_.holders("x").size(), 1U);
      expect_lease(node == "n3" ? lease : seconds{10});
    }
  }
}

TEST_F(Leases, OfBeforeARestartOfAllOthersAreWaitedFor) {
  begin({seconds{20}, seconds{20}, seconds{20}});
  cluster_.cut_store("n2", seconds{60});
  cluster_.partition({{"n1", "n3"}, {"n2"}});
  cluster_.crash("n1", true);
  cluster_.crash("n3", true);
  start("n1", seconds{1});
  start("n3", seconds{1});
  cluster_.run_for(seconds{10});
  EXPECT_EQ(cluster_.holders("x"), Holders{"n2"});
  EXPECT_TRUE(cluster_.cluster("n1").awaits_long_lease());
  EXPECT_LT(failover(), seconds{15});
}

}  // namespace
}  // namespace troupe::registry
