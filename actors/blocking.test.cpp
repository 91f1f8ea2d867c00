#include "actors/blocking.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "actors/patterns/gather.hpp"
#include "actors/state/testing/processes.hpp"
#include "actors/system/blocking_calls.hpp"
#include "actors/testing/testing.hpp"

namespace troupe::actors::blocking_test {
namespace {

using namespace std::chrono_literals;
using Kind = AskError::Kind;

struct RunScript {
  TROUPE_MESSAGE(RunScript)
};
using Script = std::function<Task<>()>;

class Scripted : public Actor {
 public:
  using Protocol = actors::Protocol<RunScript>;
  explicit Scripted(Script script) : script_(std::move(script)) {}
  Task<> on(RunScript /*unused*/) {
    auto task = script_();
    co_await task;
  }

 private:
  Script script_;
};

/// What a function has seen.
struct Runs {
  int count = 0;
  std::stop_token token;
};

auto noting(const std::shared_ptr<Runs>& runs) {
  return [runs](const std::stop_token& stop) {
    runs->token = stop;
    return ++runs->count;
  };
}

class BlockingTest : public ::testing::Test {
 protected:
  void run(const Script& script) {
    const auto ended = kit.ask(kit.spawn<Scripted>({}, script), RunScript{}, 1h);
    EXPECT_TRUE(ended.ok()) << ended.error().text();
  }
  /// Starts calls in an actor, and gives them to the test.
  std::vector<Ask<int>> start(std::size_t count, base::Duration timeout) {
    std::vector<Ask<int>> asks;
    EXPECT_TRUE(kit.system().call(kit.spawn<Scripted>({}, Script{}), [&] {
      while (asks.size() < count) {
        asks.push_back(blocking(noting(runs), timeout));
      }
    }));
    kit.run_until_idle();
    return asks;
  }
  [[nodiscard]] BlockingCalls::Counts counts() { return kit.system().blocking_calls().counts(); }

  testing::TestSystem kit;
  std::shared_ptr<Runs> runs = std::make_shared<Runs>();
};

int seven() {
  return 7;
}

TEST_F(BlockingTest, ReturnsWhatTheFunctionReturns) {
  struct NoMessage {
    explicit NoMessage(int given) : number(given) {}
    int number;
  };
  run([]() -> Task<> {
    const AskResult<int> number = co_await blocking(seven);
    EXPECT_EQ(number.value(), 7);
    const AskResult<void> nothing = co_await blocking([] {}, 1s);
    EXPECT_TRUE(nothing.ok());
    const auto local = co_await blocking([] { return NoMessage{3}; }, 1s);
    EXPECT_EQ(local.value().number, 3);
    const auto is_outside = co_await blocking([] { return ActorCell::current() == nullptr; }, 1s);
    EXPECT_TRUE(is_outside.value());

    auto call =
        blocking([owned = std::make_unique<int>(4)]() mutable { return std::move(owned); }, 1s);
    const std::unique_ptr<int> owned = (co_await call).value();
    EXPECT_EQ(*owned, 4);
    const auto many = co_await blocking([] { return std::vector<std::unique_ptr<int>>(2); }, 1s);
    EXPECT_EQ(many.value().size(), 2U);
  });
}

TEST_F(BlockingTest, TheFunctionHasCopiesOfItsCaptures) {
  run([]() -> Task<> {
    const std::string url(100, 'u');
    const std::string body = "short";
    const auto named = [url, body] { return url + body; };
    const auto first = co_await blocking(named, 5s);
    EXPECT_EQ(first.value(), url + body);
    const auto second = co_await blocking([url, body] { return url + body; }, 5s);
    EXPECT_EQ(second.value(), url + body);
  });
}

TEST(BlockingInTheKit, AnUnexpectedExceptionFailsTheTest) {
  struct Careless : Actor {
    using Protocol = actors::Protocol<RunScript>;
    static Task<> on(RunScript /*unused*/) {
      (void)co_await blocking([] { throw std::runtime_error{"broken"}; }, 1s);
    }
  };
  troupe::testing::TestSystem kit;
  EXPECT_TRUE(kit.ask(kit.spawn<Careless>(), RunScript{}).ok());
  EXPECT_THROW(kit.finish(), troupe::testing::Failure);
}

TEST_F(BlockingTest, AnExceptionIsAnErrorOfTheResult) {
  kit.allow_exception("broken");
  kit.allow_exception("not a std::exception");
  run([]() -> Task<> {
    const auto refused = co_await blocking([] { throw Refusal{"no", base::Errc::not_found}; }, 1s);
    EXPECT_EQ(refused.error().kind, Kind::refusal);
    EXPECT_EQ(refused.error().code, base::Errc::not_found);
    const auto failed = co_await blocking([]() -> int { throw std::runtime_error{"broken"}; }, 1s);
    EXPECT_EQ(failed.error().kind, Kind::may_have_run);
    EXPECT_EQ(failed.error().reason, "broken");
    const auto odd = co_await blocking([] { throw 1; }, 1s);
    EXPECT_EQ(odd.error().kind, Kind::may_have_run);
  });
}

TEST_F(BlockingTest, GatheredCallsRunSideBySide) {
  kit.set_blocking_delays({.before = 1s, .after = 2s});
  const base::TimePoint begin = kit.now();
  run([]() -> Task<> {
    const auto [number, flag] = co_await gather(blocking(seven), blocking([] { return true; }));
    EXPECT_EQ(number.value(), 7);
    EXPECT_TRUE(flag.value());
  });
  EXPECT_EQ(kit.now() - begin, 3s);
}

class Piping : public Actor {
 public:
  using Protocol = actors::Protocol<>;
  explicit Piping(std::shared_ptr<int> result) : result_(std::move(result)) {}
  void on_start() override {
    pipe(actors::blocking([text = std::string{"four"}] {
           return std::make_unique<int>(static_cast<int>(text.size()));
         }),
         [this](AskResult<std::unique_ptr<int>> size) { *result_ = *size.value(); });
  }

 private:
  std::shared_ptr<int> result_;
};

TEST_F(BlockingTest, ACallCanBePiped) {
  const auto result = std::make_shared<int>();
  kit.spawn<Piping>({}, result);
  kit.advance(1s);
  EXPECT_EQ(*result, 4);
}

TEST_F(BlockingTest, ThrowsOutsideOfAnActor) {
  EXPECT_THROW((void)blocking(seven), std::logic_error);
}

TEST_F(BlockingTest, ATimeoutMayComeBeforeTheEffect) {
  kit.set_blocking_delays({.before = 6s});
  auto asks = start(1, 5s);
  EXPECT_EQ(asks[0].get().error().kind, Kind::may_have_run);
  EXPECT_EQ(runs->count, 0);
  EXPECT_EQ(counts().abandoned, 1U);
  kit.advance(1s);
  EXPECT_EQ(runs->count, 1);
  EXPECT_TRUE(runs->token.stop_requested());
  EXPECT_EQ(counts().abandoned, 0U);
}

TEST_F(BlockingTest, ACallWithoutTimeDoesNotRun) {
  EXPECT_EQ(start(1, 0s)[0].get().error().kind, Kind::not_run);
  EXPECT_EQ(start(1, -1s)[0].get().error().kind, Kind::not_run);
  EXPECT_EQ(start(1, base::Duration::max())[0].get().value(), 1);
}

TEST_F(BlockingTest, AQueuedCallThatTimesOutOrIsCancelledNeverRuns) {
  kit.set_blocking_delays({.after = 1min});
  const auto running = start(BlockingCalls::running_max, 1s);
  auto queued = start(2, 5s);
  auto patient = start(1, 1h);
  EXPECT_EQ(counts().queued, 3U);
  queued[1].cancel();
  EXPECT_EQ(counts().queued, 2U);

  const AskError error = queued[0].get().error();
  EXPECT_EQ(error.kind, Kind::not_run);
  EXPECT_EQ(error.outcome, base::Outcome::expired);
  EXPECT_EQ(counts().abandoned, BlockingCalls::running_max);
  EXPECT_EQ(queued[1].get().error().outcome, base::Outcome::cancelled);
  EXPECT_EQ(patient[0].get().value(), BlockingCalls::running_max + 1);
}

TEST_F(BlockingTest, AFullQueueRefuses) {
  const auto taken = start(BlockingCalls::running_max + BlockingCalls::queued_max, 1h);
  const AskError error = start(1, 1h)[0].get().error();
  EXPECT_EQ(error.kind, Kind::not_run);
  EXPECT_EQ(error.outcome, base::Outcome::mailbox_full);
  EXPECT_EQ(kit.system().recent_dead_letters().back().message, "blocking");
  kit.advance(1s);
  EXPECT_EQ(runs->count, taken.size());
}

TEST_F(BlockingTest, TheEndOfItsActorStopsTheToken) {
  kit.set_blocking_delays({.after = 1min});
  const auto actor = kit.spawn<Scripted>(
      {}, Script{[function = noting(runs)]() -> Task<> { (void)co_await blocking(function, 1h); }});
  ASSERT_EQ(actor.tell(RunScript{}), base::Outcome::accepted);
  kit.advance(1s);
  EXPECT_FALSE(runs->token.stop_requested());
  kit.stop(actor);
  EXPECT_TRUE(runs->token.stop_requested());
}

TEST_F(BlockingTest, AKitThatHasEndedRunsNoFunction) {
  kit.set_blocking_delays({.before = 1s});
  start(1, 5s).clear();
  kit.finish();
  kit.advance(2s);
  EXPECT_EQ(runs->count, 0);
}

base::Duration time_of_a_call(std::uint64_t seed, base::Duration timeout) {
  testing::TestSystem kit{{.seed = seed}};
  const base::TimePoint begin = kit.now();
  const auto actor = kit.spawn<Scripted>({}, Script{[timeout]() -> Task<> {
                                           const auto result = co_await blocking(seven, timeout);
                                           EXPECT_TRUE(result.ok());
                                         }});
  EXPECT_TRUE(kit.ask(actor, RunScript{}).ok());
  return kit.now() - begin;
}

TEST(BlockingInTheKit, TheSeedChoosesDelaysWithinTheTimeout) {
  std::set<base::Duration> times;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    times.insert(time_of_a_call(seed, 1ms));
    EXPECT_EQ(time_of_a_call(seed, 1s), time_of_a_call(seed, 1s));
  }
  EXPECT_GT(times.size(), 5U);
}

struct ChangeAndCall {
  using Reply = std::string;
  bool throws = false;
  TROUPE_MESSAGE(ChangeAndCall, throws)
};

class StoredCaller : public Actor {
 public:
  using Protocol = actors::Protocol<ChangeAndCall>;
  explicit StoredCaller(std::shared_ptr<Runs> runs) : runs_(std::move(runs)) {}

  Task<std::string> on(ChangeAndCall m) {
    ++changes_;
    auto call = actors::blocking(noting(runs_), 5s);
    if (m.throws) {
      call.then([](const AskResult<int>& /*unused*/) {});  // so that nothing cancels it
      throw std::runtime_error{"undone"};
    }
    const AskResult<int> result = co_await call;
    co_return result.ok() ? "ran" : result.error().text();
  }

 private:
  std::shared_ptr<Runs> runs_;
  int changes_ = 0;
  TROUPE_STATE(changes_)
};

class BlockingWithState : public ::testing::Test {
 protected:
  /// The state is loaded, and then the store fails.
  Ask<std::string> call_without_store() {
    world.run_for(1s, process);
    world.database.is_away = true;
    return actor.ask(ChangeAndCall{}, 1min);
  }

  testing::Processes world;
  std::unique_ptr<testing::Process> process = world.start();
  std::shared_ptr<Runs> runs = std::make_shared<Runs>();
  ActorRef<StoredCaller> actor = process->spawn<StoredCaller>("caller", 1, runs);
};

TEST_F(BlockingWithState, ACallStartsWhenTheChangesBeforeItAreStored) {
  auto ask = call_without_store();
  world.run_for(1s, process);
  EXPECT_EQ(runs->count, 0);
  world.database.is_away = false;
  world.run_for(4s, process);
  EXPECT_EQ(ask.take().value(), "ran");
}

TEST_F(BlockingWithState, ACallThatTimesOutWhileItWaitsForTheStoreNeverRuns) {
  auto ask = call_without_store();
  world.run_for(6s, process);
  world.database.is_away = false;
  world.run_for(20s, process);
  EXPECT_EQ(ask.take().value(), "not_run (expired): the timeout of the blocking call has passed");
  EXPECT_EQ(runs->count, 0);
  EXPECT_TRUE(process->system.ledger().is_balanced());
}

TEST_F(BlockingWithState, TheCallOfAHandlerThatIsUndoneDoesNotStart) {
  auto ask = actor.ask(ChangeAndCall{.throws = true});
  world.run_for(10s, process);
  EXPECT_FALSE(ask.take().ok());
  EXPECT_EQ(runs->count, 0);
}

}  // namespace
}  // namespace troupe::actors::blocking_test
