#include "node/sleep/wake_pacer.hpp"

#include <vector>

#include "actors/state/delivery.hpp"
#include "node/hosting/testing/bounded_node.hpp"

namespace troupe::node::lone {
namespace {

class WakePacerTest : public BoundedNode {};

TEST_F(WakePacerTest, AnswersABurstOfTenTimesTheBoundWithinIt) {
  std::vector<actors::Ask<std::int64_t>> asks;
  asks.reserve(1'000);
  for (int job = 0; job < 1'000; ++job) {
    asks.push_back(ask(job));
  }
  for (int step = 0; step < 20'000 && !std::ranges::all_of(
                                          asks, [](auto& one) { return one.is_ready(); });
       ++step) {
    run_for(1ms);
    ASSERT_LE(system.actor_count(), 100 + WakePacer::loading_min);
  }
  for (auto& each : asks) {
    ASSERT_EQ(each.get().value_or(-1), 1);
  }
}

TEST_F(WakePacerTest, LetsMoreSmallActorsLoadAtOnceButNotWithoutABound) {
  other_megabytes = 88;
  run_for(200ms);
  auto& loading = system.core().loading();
  for (int job = 0; job < 100; ++job) {
    const std::string name = "job/" + std::to_string(job);
    pacer.expect_small(&name);
    if (pacer.admit(name, {.is_stored = true})) {
      ++loading;
    }
    pacer.expect_small(nullptr);
  }
  EXPECT_EQ(loading.exchange(0), WakePacer::loading_min * WakePacer::small_ones_a_credit);
  run_for(200ms);
  EXPECT_FALSE(pacer.is_backed_up());
}

class WakePacerWithSizes : public BoundedNode {
 protected:
  /// Asks 200 actors while the store is away. Returns how many of them load.
  std::uint32_t loading_in_a_burst(const std::string& prefix) {
    database.is_away = true;
    for (int i = 0; i < 200; ++i) {
      find(prefix + std::to_string(i)).ask(Add{}, 60s).then([](const auto& sum) {
        EXPECT_TRUE(sum.ok());
      });
    }
    run_for(500ms);
    const std::uint32_t loading = system.core().loading();
    database.is_away = false;
    run_for(20s);
    EXPECT_EQ(system.core().loading(), 0U);
    EXPECT_EQ(system.core().load_sizes().reserved(), 0U);
    return loading;
  }
  void measure(const char* pattern, std::uint64_t bytes) {
    system.core().load_sizes().note(actors::kind_id(pattern), bytes);
  }
  /// So many actors run already.
  void wake(int count) {
    for (int job = 0; job < count; ++job) {
      ask(1'000 + job).then([](const auto& sum) { EXPECT_TRUE(sum.ok()); });
    }
    run_for(5s);
  }
};

TEST_F(WakePacerWithSizes, ReservesByTheStatesOfEachPattern) {
  actor_bytes = 1'000;
  other_megabytes = 60;
  wake(1'000);
  EXPECT_EQ(loading_in_a_burst("job/new "), 19U);  // 2 MiB for each
  measure("job/*", 10'000);
  measure("solo/*", std::uint64_t{4} << 20U);
  EXPECT_EQ(loading_in_a_burst("job/"), WakePacer::loading_by_size_max);
  EXPECT_EQ(loading_in_a_burst("solo/"), 9U);
}

TEST_F(WakePacerWithSizes, LetsStatesLoadThatAreLargerThanTheBound) {
  measure("job/*", std::uint64_t{300} << 20U);
  EXPECT_EQ(loading_in_a_burst("job/"), WakePacer::loading_min);
}

TEST_F(WakePacerWithSizes, ReservesForObjectsThatAreLargerThanTheirStates) {
  wake(70);
  measure("job/*", 10'000);
  EXPECT_LT(loading_in_a_burst("job/"), 32U);
}

TEST_F(WakePacerTest, LetsAsksAndOtherWorkTakeTurns) {
  constexpr int backlog = 2'000;
  for (int job = 0; job < backlog; ++job) {
    ASSERT_EQ(find("job/told " + std::to_string(job)).tell(Add{}), base::Outcome::accepted);
  }
  for (int step = 0; step < 20'000 && starts.size() < 200; ++step) {
    run_for(1ms);
  }
  ASSERT_TRUE(pacer.is_behind_by(backlog / 2));
  const std::size_t before = starts.size();
  std::vector<actors::Ask<std::int64_t>> asks;
  asks.reserve(300);
  for (int job = 0; job < 300; ++job) {
    asks.push_back(ask(job));
  }
  for (int step = 0; step < 20'000 && !asks.back().is_ready(); ++step) {
    run_for(1ms);
  }
  EXPECT_EQ(asks.back().get().value_or(-1), 1);
  const std::size_t others = starts.size() - before - asks.size();
  EXPECT_GT(others, 200U);
  EXPECT_LT(others, 500U);
}

TEST_F(WakePacerTest, ADeliveryWaitsForAHostOnlyWhileThereIsMemory) {
  using Receiver = actors::Protocol<actors::StoredDelivery>;
  carry_out(cluster.set_hosts({}, clock.now()));
  auto delivered =
      actors::ActorRef<Receiver>{names.ref("job/1")}.ask(actors::StoredDelivery{}, 20s);
  auto asked = ask(1);
  run_for(2s);
  EXPECT_FALSE(delivered.is_ready());
  other_megabytes = 75;
  run_for(500ms);
  ASSERT_TRUE(delivered.is_ready());
  EXPECT_EQ(delivered.get().error().kind, actors::AskError::Kind::not_run);
  carry_out(cluster.set_hosts({"job/*"}, clock.now()));
  run_for(500ms);
  EXPECT_EQ(asked.get().value_or(-1), 1);
}

TEST_F(WakePacerTest, RefusesAsksWithTheReasonAndKeepsTellsIfNobodyMaySleep) {
  other_megabytes = 150;
  run_for(200ms);
  auto refused = ask(1);
  ASSERT_EQ(find("job/2").tell(Add{}), base::Outcome::accepted);
  run_for(2s);
  ASSERT_TRUE(refused.is_ready());
  const actors::AskError error = refused.get().error();
  EXPECT_EQ(error.kind, actors::AskError::Kind::not_run);
  EXPECT_NE(error.reason.find("uses 150 MB with a bound of 100 MB"), std::string::npos)
      << error.reason;
  run_for(40s);
  EXPECT_TRUE(starts.empty());

  other_megabytes = 0;
  run_for(300ms);
  EXPECT_EQ(pacer.refusal(), "");
  EXPECT_EQ(add("job/1"), 1);
  EXPECT_EQ(add("job/2"), 2);
}

}  // namespace
}  // namespace troupe::node::lone
