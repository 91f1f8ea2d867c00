#include <array>
#include <atomic>
#include <latch>

#include "actors/scheduler/timer_thread.hpp"
#include "actors/scheduler/worker_pool.hpp"
#include "actors/testing/pool_test.hpp"

// Pools whose workers fail.

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using namespace pool_test;

TEST_F(PoolTest, BeginsIdempotentWorkAgainAndReportsTheRest) {
  world.allow_exception("not yet");
  world.allow_exception("boom");
  const auto pool = start({.workers = 2});
  EXPECT_EQ(world.ask(pool, FailTimes{2}).value(), 3);
  EXPECT_EQ(log->begun, 3);
  log->begun = 0;
  const auto given_up = world.ask(pool, FailTimes{9});
  EXPECT_EQ(given_up.error().text(),
            "may_have_run (refused): its workers have failed: the actor crashed: not yet");
  EXPECT_EQ(log->begun, 3);
  EXPECT_EQ(world.ask(pool, Fail{}).error().kind, AskError::Kind::may_have_run);
}

TEST_F(PoolTest, BeginsNothingAgainThatWasCancelled) {
  const auto pool = start({.workers = 2});
  EXPECT_EQ(pool.tell(Slow{0}), base::Outcome::accepted);
  EXPECT_EQ(pool.tell(Slow{1}), base::Outcome::accepted);
  auto ask = pool.ask(FailTimes{9}, 60s);
  world.run_until_idle();
  ask.cancel();
  world.advance(1s);
  EXPECT_EQ(log->begun, 0);
}

TEST_F(PoolTest, RestartsAWorkerThatFailsOrStopsItself) {
  world.allow_exception("boom");
  const auto pool = start({.workers = 2});
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(pool.tell(Fail{}), base::Outcome::accepted);
    EXPECT_EQ(pool.tell(Quit{}), base::Outcome::accepted);
  }
  world.advance(1min);
  EXPECT_EQ(workers(), 2U);
  EXPECT_EQ(who(pool, 10).size(), 2U);
}

TEST_F(PoolTest, GivesToOthersWhatAStoppedWorkerHadNotBegun) {
  for (const Routing routing : {Routing::round_robin, Routing::by_key}) {
    *log = {};
    const auto pool = start({.workers = 2, .routing = routing});
    EXPECT_EQ(pool.tell(Rest{"a"}), base::Outcome::accepted);
    world.run_until_idle();
    for (std::int64_t i = 0; i < 40; ++i) {
      tell_job(pool, "a", i);
    }
    world.run_until_idle();
    world.stop(world.system().ref_of(log->resting));
    EXPECT_EQ(log->in_order.size(), 40U);
    EXPECT_EQ(workers(), 2U);
    world.stop(pool);
  }
}

/// Whatever the routing and the seed, with failures and resizes: every ask ends, and every message
/// that was told is handled once.
TEST(PoolRandom, EveryAskEndsAndNoTellIsLost) {
  const std::uint64_t first = testing::seed_or(0);
  for (std::uint64_t seed = first; seed < first + (first == 0 ? 60 : 1); ++seed) {
    SCOPED_TRACE("TROUPE_SEED=" + std::to_string(seed));
    testing::TestSystem world{{.seed = seed}};
    world.allow_exception("boom");
    const auto log = std::make_shared<Log>();
    constexpr std::array routings{Routing::round_robin, Routing::random, Routing::least_loaded,
                                  Routing::by_key, Routing::on_demand};
    const auto pool = world.spawn<Worker>(
        {.mailbox_messages_max = 30, .workers = 3, .routing = routings[seed % routings.size()]},
        log);
    base::Random random{seed};
    std::vector<Ask<std::uint64_t>> asks;
    std::vector<Ask<std::int64_t>> idempotent;
    std::size_t accepted = 0;
    for (std::int64_t i = 0; i < 400; ++i) {
      switch (random.below(20)) {
        case 0: (void)pool.tell(Fail{}); break;
        case 1:
          (void)ActorRef<Pool>{pool}.tell(Resize{static_cast<std::uint32_t>(1 + random.below(5))});
          break;
        case 2: asks.push_back(pool.ask(Who{}, 60s)); break;
        case 3: asks.push_back(pool.ask(Slow{i}, 60s)); break;
        case 4: idempotent.push_back(pool.ask(FailTimes{0}, 60s)); break;
        case 5:
          world.advance(base::Duration{static_cast<std::int64_t>(random.below(20)) * 1'000'000});
          break;
        case 6: world.run_until_idle(); break;
        default: {
          const auto outcome = pool.tell(Job{std::to_string(random.below(9)), i});
          accepted += outcome == base::Outcome::accepted ? 1 : 0;
        }
      }
      for (std::uint64_t steps = random.below(4); steps > 0; --steps) {
        world.scheduler().step();
      }
    }
    world.advance(30s);
    EXPECT_EQ(log->in_order.size(), accepted);
    for (auto& ask : asks) {
      EXPECT_TRUE(ask.is_ready());
    }
    for (auto& ask : idempotent) {
      ASSERT_TRUE(ask.is_ready());
      const auto result = ask.get();
      EXPECT_TRUE(result.ok() || result.error().outcome == base::Outcome::mailbox_full);
    }
  }
}

/// Counts what it handles, and fails now and then.
class Counting : public Actor {
 public:
  using Protocol = actors::Protocol<Job, Who, Fail>;
  explicit Counting(std::shared_ptr<std::atomic<std::int64_t>> count) : count_(std::move(count)) {}
  void on(const Job&) { count_->fetch_add(1); }
  std::uint64_t on(const Who&) { return 0; }
  std::uint64_t on(const Fail&) { throw std::runtime_error{"boom"}; }

 private:
  std::shared_ptr<std::atomic<std::int64_t>> count_;
};

TEST(PoolOnThreads, LosesNothingWhenWorkersFailAndTheSizeChanges) {
  for (const Routing routing :
       {Routing::round_robin, Routing::least_loaded, Routing::by_key, Routing::on_demand}) {
    const base::SteadyClock clock;
    WorkerPool threads{{.workers = 2, .backlog_min = 1}};
    ActorSystem system{ActorSystemOptions{}, clock, threads};
    TimerThread timers{system.timers(), clock};
    threads.start();
    const auto count = std::make_shared<std::atomic<std::int64_t>>(0);
    const auto pool =
        system
            .spawn<Counting>({.mailbox_messages_max = 64,
                              .restart = {.restarts_max = 1'000'000,
                                          .backoff_min = std::chrono::microseconds{50},
                                          .backoff_max = 1ms},
                              .own_thread = routing == Routing::least_loaded,
                              .workers = 3,
                              .routing = routing},
                             count)
            .value();
    std::int64_t accepted = 0;
    for (std::int64_t i = 0; i < 3'000; ++i) {
      const auto outcome = pool.tell(Job{std::to_string(i % 7), i});
      accepted += outcome == base::Outcome::accepted ? 1 : 0;
      if (outcome == base::Outcome::mailbox_full || i % 500 == 0) {
        (void)pool.ask(Who{}, 10s).get();
      }
      if (i % 400 == 200) {
        (void)pool.tell(Fail{});
        (void)ActorRef<Pool>{pool}.tell(Resize{static_cast<std::uint32_t>(2 + i % 3)});
      }
    }
    for (int i = 0; i < 1'000'000 && count->load() < accepted; ++i) {
      (void)pool.ask(Who{}, 10s).get();
    }
    EXPECT_EQ(count->load(), accepted);
    std::latch stopped{1};
    system.stop_all([&] { stopped.count_down(); });
    stopped.wait();
    threads.stop();
    EXPECT_TRUE(system.ledger().is_balanced());
  }
}

}  // namespace
}  // namespace troupe::actors
