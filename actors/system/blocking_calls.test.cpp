// With real workers and threads. blocking.test.cpp has the rules, in the test kit.
#include "actors/system/blocking_calls.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <latch>
#include <memory>
#include <optional>
#include <stop_token>
#include <thread>
#include <utility>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/blocking.hpp"
#include "actors/scheduler/worker_pool.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class BlockingCaller : public Actor {
 public:
  using Protocol = actors::Protocol<>;
};

/// Holds a function that ignores its token, and outlives the test's system.
struct BlockingGate {
  std::latch entered{1};
  std::latch released{1};
  std::stop_token token;
  std::promise<void> returned;
};

/// The test drives the clock and the timers.
class BlockingCallsTest : public ::testing::Test {
 protected:
  void SetUp() override { pool.start(); }

  template <class Function>
  Ask<int> call(const Function& function, base::Duration timeout = 1h) {
    const auto started = std::make_shared<std::promise<Ask<int>>>();
    EXPECT_TRUE(system->call(
        caller, [started, function, timeout] { started->set_value(blocking(function, timeout)); }));
    return started->get_future().get();
  }
  Ask<int> hang(const std::shared_ptr<BlockingGate>& gate, base::Duration timeout = 1h) {
    Ask<int> ask = call(
        [gate](const std::stop_token& stop) {
          gate->token = stop;
          gate->entered.count_down();
          gate->released.wait();
          gate->returned.set_value();
          return 1;
        },
        timeout);
    gate->entered.wait();
    return ask;
  }
  void advance(base::Duration by) {
    clock.set(clock.now() + by);
    system->timers().run_due(clock.now());
  }
  [[nodiscard]] BlockingCalls::Counts counts() const { return system->blocking_calls().counts(); }

  base::ManualClock clock;
  WorkerPool pool{{.workers = 2}};
  std::unique_ptr<ActorSystem> system =
      std::make_unique<ActorSystem>(ActorSystemOptions{}, clock, pool);
  AnyRef caller = system->spawn<BlockingCaller>({}).value();
};

TEST_F(BlockingCallsTest, AFunctionThatBlocksIsNoActorAndDelaysNone) {
  const auto gate = std::make_shared<BlockingGate>();
  Ask<int> first = hang(gate);
  EXPECT_EQ(call([] { return ActorCell::current() == nullptr ? 2 : 0; }).get().value(), 2);
  EXPECT_EQ(counts().running, 1U);
  gate->released.count_down();
  EXPECT_EQ(first.get().value(), 1);
}

TEST_F(BlockingCallsTest, ACallThatHasTimedOutIsAbandonedUntilItReturns) {
  const auto gate = std::make_shared<BlockingGate>();
  Ask<int> ask = hang(gate, 5s);
  advance(5s);
  EXPECT_EQ(ask.get().error().kind, AskError::Kind::may_have_run);
  EXPECT_TRUE(gate->token.stop_requested());
  EXPECT_EQ(counts().running, 0U);
  EXPECT_EQ(counts().abandoned, 1U);
  gate->released.count_down();
  while (counts().abandoned > 0) {
    std::this_thread::yield();
  }
}

TEST_F(BlockingCallsTest, TheSystemEndsWithoutACallThatHangs) {
  const auto gate = std::make_shared<BlockingGate>();
  std::future<void> returned = gate->returned.get_future();
  Ask<int> ask = hang(gate);
  std::latch stopped{1};
  system->stop_all([&stopped] { stopped.count_down(); });
  stopped.wait();
  EXPECT_TRUE(gate->token.stop_requested());
  system.reset();
  gate->released.count_down();
  returned.get();
  EXPECT_EQ(ask.get().error().kind, AskError::Kind::may_have_run);
}

TEST_F(BlockingCallsTest, CallsMayReturnWhileTheSystemIsDestroyed) {
  std::vector<Ask<int>> asks;
  const auto released = std::make_shared<std::latch>(1);
  asks.reserve(16);
  for (int i = 0; i < 16; ++i) {
    asks.push_back(call([released] {
      released->wait();
      return 1;
    }));
  }
  released->count_down();
  system.reset();
  for (const Ask<int>& ask : asks) {
    EXPECT_TRUE(ask.is_ready());
  }
}

TEST_F(BlockingCallsTest, ResultsAreRightWhileTimeoutsAndCancelsRaceWithReturns) {
  for (int i = 0; i < 300; ++i) {
    const auto runs = std::make_shared<std::atomic<int>>(0);
    Ask<int> ask = call([runs] { return ++*runs; }, 1ms);
    if (i % 3 == 0) {
      advance(1ms);
    } else if (i % 3 == 1) {
      ask.cancel();
    }
    const AskResult<int> result = ask.get();
    while (counts().abandoned > 0) {
      std::this_thread::yield();
    }
    EXPECT_TRUE(result.ok() ? result.value() == 1
                            : i % 3 != 2 && result.error().kind == AskError::Kind::may_have_run);
    EXPECT_EQ(*runs, 1);
  }
  EXPECT_EQ(system->requests().open_count(), 0U);
}

}  // namespace
}  // namespace troupe::actors
