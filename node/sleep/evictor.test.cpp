#include "node/sleep/evictor.hpp"

#include "node/hosting/testing/bounded_node.hpp"

namespace troupe::node::lone {
namespace {

class EvictorTest : public BoundedNode {
 protected:
  void wake(int first, int end) {
    for (int job = first; job < end; ++job) {
      ask(job).then([](const auto& sum) { EXPECT_TRUE(sum.ok()); });
      run_for(30ms);
    }
  }
};

TEST_F(EvictorTest, LetsTheLongestIdleSleepFirst) {
  wake(0, 60);
  wake(0, 10);
  EXPECT_EQ(evictor.evictions(), 0U);
  other_megabytes = 40;
  run_for(1s);
  EXPECT_LT(evictor.used(), evictor.bound() / 10 * 9);
  EXPECT_GT(system.actor_count(), 35U);
  EXPECT_TRUE(runs(0) && runs(9) && runs(59));
  EXPECT_FALSE(runs(10) || runs(15));
  EXPECT_EQ(add("job/10"), 2);
}

TEST_F(EvictorTest, SparesAnActorAtWork) {
  auto slow = ask(0, Add{5'000});
  wake(1, 20);
  other_megabytes = 200;
  run_for(3s);
  EXPECT_EQ(evictor.evictions(), 19U);
  EXPECT_TRUE(evictor.is_stuck());
  run_for(3s);
  EXPECT_EQ(slow.get().value_or(-1), 1);
}

TEST_F(EvictorTest, ADefaultBoundLeavesRoomBesideWhatTheProgramHolds) {
  is_bound_default = true;
  other_megabytes = 105;
  wake(0, 3);
  run_for(3s);
  EXPECT_TRUE(runs(0) && runs(1) && runs(2));
  wake(3, 40);
  EXPECT_LT(evictor.used(), evictor.bound());
  EXPECT_LT(evictor.bound(), std::uint64_t{120} << 20U);
  EXPECT_TRUE(runs(39) && !runs(0));
  other_megabytes = 0;
  run_for(1s);
  EXPECT_EQ(evictor.bound(), std::uint64_t{100} << 20U);
}

TEST_F(EvictorTest, ADefaultBoundAlsoLeavesRoomIfTheProgramGrowsLater) {
  is_bound_default = true;
  wake(0, 10);
  other_megabytes = 105;
  run_for(3s);
  EXPECT_FALSE(evictor.is_stuck());
  EXPECT_EQ(add("job/0"), 2);
}

TEST_F(EvictorTest, ActorsThatMayNotSleepRaiseNoDefaultBound) {
  is_bound_default = true;
  auto slow = ask(0, Add{5'000});
  run_for(100ms);
  other_megabytes = 105;
  run_for(3s);
  EXPECT_TRUE(evictor.is_stuck());
  run_for(3s);
  EXPECT_EQ(slow.get().value_or(-1), 1);
}

}  // namespace
}  // namespace troupe::node::lone
