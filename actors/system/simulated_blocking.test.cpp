#include "actors/system/simulated_blocking.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <string>

#include "actors/actor_system.hpp"
#include "actors/scheduler/step_scheduler.hpp"
#include "actors/system/simulation.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class BlockingSimulation final : public Simulation {
 public:
  explicit BlockingSimulation(SystemCore& system) { add(system); }
  [[nodiscard]] bool has_faults() const override { return is_faulty; }

  bool is_faulty = false;

 private:
  bool run_until(const std::function<bool()>& is_over, base::Duration /*limit*/) override {
    return is_over();
  }
};

class SimulatedBlockingTest : public ::testing::Test {
 protected:
  void start(int count, base::Duration time_left) {
    for (int i = 0; i < count; ++i) {
      ASSERT_TRUE(runner->start(
          {.call = [this] { ++called; }, .done = [this] { ++done; }, .time_left = time_left}));
    }
  }
  void advance(base::Duration by) {
    const base::TimePoint end = clock.now() + by;
    while (system.timers().next_due() <= end) {
      clock.set(system.timers().next_due());
      system.timers().run_due(clock.now());
    }
    clock.set(end);
  }

  base::ManualClock clock;
  StepScheduler scheduler{base::Random{1}};
  ActorSystem system{{.own_threads = false}, clock, scheduler};
  BlockingSimulation simulation{system.core()};
  const std::unique_ptr<BlockingRunner> runner = simulated_blocking(system.core());
  int called = 0;
  int done = 0;
};

TEST_F(SimulatedBlockingTest, RunsTheCallBetweenTheChosenDelays) {
  simulation.set_blocking_delays(BlockingDelays{.before = 2s, .after = 3s});
  start(1, 1s);
  advance(1999ms);
  EXPECT_EQ(called, 0);
  advance(3s);
  EXPECT_EQ(called, 1);
  EXPECT_EQ(done, 0);
  advance(1ms);
  EXPECT_EQ(done, 1);
}

TEST_F(SimulatedBlockingTest, WithoutFaultsEachCallIsInTime) {
  start(200, 1ms);
  advance(999us);
  EXPECT_EQ(done, 200);
}

TEST_F(SimulatedBlockingTest, DuringFaultsSomeCallsAreLateBeforeTheirEffectAndSomeAfterIt) {
  simulation.is_faulty = true;
  start(200, 1s);
  advance(1s);
  EXPECT_LT(called, 200);
  EXPECT_LT(done, called);
  EXPECT_GT(done, 150);
  advance(2s);
  EXPECT_EQ(done, 200);
}

TEST_F(SimulatedBlockingTest, RunsNothingOnceClosed) {
  simulation.set_blocking_delays(BlockingDelays{.before = 1s, .after = 1s});
  start(1, 1min);
  advance(1s);
  start(1, 1min);
  runner->close();
  advance(1min);
  EXPECT_EQ(called, 1);
  EXPECT_EQ(done, 0);
  EXPECT_FALSE(runner->start({.call = [] {}, .done = [] {}}));
}

}  // namespace
}  // namespace troupe::actors
