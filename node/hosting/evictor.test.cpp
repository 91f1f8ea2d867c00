#include "node/hosting/evictor.hpp"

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

}  // namespace
}  // namespace troupe::node::lone
