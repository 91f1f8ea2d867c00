#include "node/testing/planted_bugs.hpp"

#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "node/testing/cluster.hpp"
#include "node/testing/recorder.hpp"
#include "node/testing/world.hpp"

namespace troupe::planted {
namespace {

enum class Recipe : std::uint8_t { one_after_the_other, rivals };

/// Each round has a high bid, and then a lower one. Only the high one may be taken.
bool auctions_rightly(Bug bug, Recipe recipe, std::uint64_t seed) {
  constexpr int rounds = 10;
  constexpr std::chrono::minutes timeout{1};
  Outside outside{bug};
  testing::Cluster cluster{seed, host_lots(outside)};
  const auto lot = cluster.find<Lot>("lot", "vase");
  bool is_right = true;
  int bids_taken = 0;
  cluster.begin_faults();
  for (int cents = 10; cents <= 10 * rounds; cents += 10) {
    auto high = lot.ask(Bid{"high " + std::to_string(cents), cents}, timeout);
    if (recipe == Recipe::one_after_the_other) {
      EXPECT_TRUE(cluster.run_until([&] { return high.is_ready(); }, timeout));
    }
    auto low = lot.ask(Bid{"low " + std::to_string(cents), cents - 1}, timeout);
    EXPECT_TRUE(high.get().ok());
    // After a fault, the low bid may rightly come first.
    bids_taken += low.get().ok() ? 2 : 1;
    is_right &= cluster.ask(lot, GetPrice{}, timeout).value() == cents;
  }
  cluster.end_faults();
  return is_right && cluster.ask(cluster.find<Till>("till", "vase"), Count{}).value() == bids_taken;
}

int seeds_that_fail(Bug bug, Recipe recipe) {
  int count = 0;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    count += auctions_rightly(bug, recipe, seed) ? 0 : 1;
  }
  return count;
}

TEST(PlantedBugs, ACorrectAuctionPassesWithRivals) {
  EXPECT_EQ(seeds_that_fail(Bug::none, Recipe::rivals), 0);
}

TEST(PlantedBugs, NearlyAllSeedsFindATellInTheHandlerOfANotice) {
  EXPECT_GE(seeds_that_fail(Bug::tell_in_notice, Recipe::rivals), 9);
}

TEST(PlantedBugs, OnlyRivalsFindACheckThatIsNotRepeatedAfterADelivery) {
  EXPECT_GE(seeds_that_fail(Bug::stale_check, Recipe::rivals), 9);
  EXPECT_EQ(seeds_that_fail(Bug::stale_check, Recipe::one_after_the_other), 0);
}

/// Returns the report of a run in which a lot gets each kind of notice.
std::string run_with_each_notice() {
  Outside outside;
  harness::World world{1, {.demo = false}};
  harness::Recorder recorder{world};
  const harness::Recorder::Listening listening{recorder};
  world.prepare = host_lots(outside);
  EXPECT_TRUE(world.start_all());
  const auto lot = world.node("n1").find<Lot>("lot", "vase");
  (void)world.finish(lot.ask(Bid{"covered", 5}));
  (void)world.finish(lot.ask(Bid{"not covered", Escrow::cents_max + 1}));
  world.run_for(std::chrono::seconds{5});
  return recorder.report();
}

constexpr std::array notices{"lot/vase on Replied<Hold>", "lot/vase on Undelivered",
                             "lot/vase on Terminated"};

TEST(PlantedBugs, TheReportNamesTheHandlersOfNotices) {
  const std::string report = run_with_each_notice();
  for (const char* handler : notices) {
    EXPECT_NE(report.find(handler), std::string::npos) << handler << " is not in:\n" << report;
  }
}

TEST(PlantedBugs, TheLogNamesTheHandlersOfNotices) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");  // a process reads TROUPE_LOG only once
  const auto run_with_log = [] {
    setenv("TROUPE_LOG", "1", 1);  // NOLINT(concurrency-mt-unsafe): it has one thread
    (void)run_with_each_notice();
    std::_Exit(0);
  };
  for (const char* handler : notices) {
    EXPECT_EXIT(run_with_log(), ::testing::ExitedWithCode(0), handler);
  }
}

}  // namespace
}  // namespace troupe::planted
