#include "node/sleep/evictor.hpp"

#include <functional>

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

/// Giving memory back takes as long as with a heap of a gigabyte.
class EvictorOfALargeHeap : public EvictorTest {
 protected:
  int trims = 0;

 private:
  void give_back() override {
    ++trims;
    clock.set(clock.now() + 130ms);
  }
};

TEST_F(EvictorOfALargeHeap, DoesNotRestAboveTheBound) {
  wake(0, 60);
  other_megabytes = 32;
  run_for(300ms);
  ASSERT_EQ(trims, 1);
  other_megabytes = 70;
  ASSERT_GT(other_megabytes + system.actor_count(), 100U);
  run_for(600ms);
  EXPECT_LT(evictor.used(), evictor.bound());
}

TEST_F(EvictorOfALargeHeap, RestsWhileItIsStuck) {
  other_megabytes = 200;
  run_for(2s);
  ASSERT_TRUE(evictor.is_stuck());
  trims = 0;
  run_for(7s);
  EXPECT_LE(trims, 6);
  EXPECT_TRUE(evictor.is_stuck());
}

/// Just above the bound, where a round asks only a fifth of the actors.
class EvictorAtTheBound : public EvictorTest {
 protected:
  void reach_bound() { other_megabytes = 100 - system.actor_count(); }
  void keep_busy(int first, int end) {
    for (int job = first; job < end; ++job) {
      ask(job, Add{15'000}).then([](const auto& /*sum*/) {});
      run_for(30ms);
    }
  }
  void expect_never_stuck(const std::function<void()>& meanwhile = [] {}) {
    for (int i = 0; i < 100; ++i) {
      meanwhile();
      run_for(30ms);
      ASSERT_FALSE(evictor.is_stuck()) << "after " << 30 * i << " ms";
    }
    EXPECT_LT(evictor.used(), evictor.bound());
  }
};

TEST_F(EvictorAtTheBound, FindsTheOnlyIdleActorBehindManyBusyOnes) {
  keep_busy(0, 59);
  wake(59, 60);
  reach_bound();
  expect_never_stuck();
  EXPECT_FALSE(runs(59));
}

TEST_F(EvictorAtTheBound, LetsActorsSleepThatAreAllNeededInTurn) {
  wake(0, 30);
  const auto ask_those_awake = [this] {
    for (int job = 0; job < 30; ++job) {
      if (runs(job)) {
        ask(job).then([](const auto& sum) { EXPECT_TRUE(sum.ok()); });
      }
    }
  };
  ask_those_awake();
  run_for(30ms);
  reach_bound();
  expect_never_stuck([&, step = 0]() mutable {
    if (step++ % 3 == 0) {
      ask_those_awake();
    }
  });
}

/// Its scheduler runs only when the test says so, as if a handler hung.
class EvictorWithAHungActor : public EvictorAtTheBound {
 protected:
  void add_hung_actor() {
    const auto hung = system.spawn<Adder>({.scheduler = &stalled}, &starts).value();
    stalled.run_until_idle(100);
    evictor.add(hung.id());
  }
  void TearDown() override {
    stalled.run_until_idle(100);
    EvictorAtTheBound::TearDown();
  }

  actors::StepScheduler stalled{base::Random{1}};
};

TEST_F(EvictorWithAHungActor, AsksTheOthersOfItsRoundAgain) {
  add_hung_actor();
  auto slow = ask(0, Add{600});
  run_for(30ms);
  wake(1, 5);
  other_megabytes = 1'000;  // so that the first round asks nearly all
  run_for(3s);
  EXPECT_EQ(slow.get().value_or(-1), 1);
  EXPECT_FALSE(runs(0));
}

TEST_F(EvictorWithAHungActor, IsStuckOnceTheOthersSleepAndCountsEachOnce) {
  add_hung_actor();
  wake(0, 10);
  other_megabytes = 1'000;
  run_for(3s);
  EXPECT_EQ(evictor.evictions(), 10U);
  EXPECT_TRUE(evictor.is_stuck());
  stalled.run_until_idle(100);
  run_for(100ms);
  EXPECT_EQ(evictor.evictions(), 10U);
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
