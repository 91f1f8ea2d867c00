#include "actors/pool/pool.hpp"

#include "actors/testing/pool_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using namespace pool_test;

TEST_F(PoolTest, AWorkerGoesOnAtOnceAfterAMessageThatThrew) {
  world.allow_exception("boom");
  const auto pool = start({.workers = 1});
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(pool.tell(Fail{}), base::Outcome::accepted);
  }
  auto behind = pool.ask(Who{}, 1h);
  world.run_until_idle();
  EXPECT_TRUE(behind.is_ready()) << "no time has passed";
}

TEST_F(PoolTest, GivesRoundRobinToEachInTurn) {
  const auto count = who(start({.workers = 3, .routing = Routing::round_robin}), 9);
  ASSERT_EQ(count.size(), 3U);
  for (const auto& [worker, times] : count) {
    EXPECT_EQ(times, 3);
  }
}

TEST_F(PoolTest, GivesAtRandomToAll) {
  const auto count = who(start({.workers = 3, .routing = Routing::random}), 90);
  ASSERT_EQ(count.size(), 3U);
  for (const auto& [worker, times] : count) {
    EXPECT_GT(times, 10);
  }
}

TEST_F(PoolTest, GivesToTheLeastLoaded) {
  const auto pool = start({.workers = 2, .routing = Routing::least_loaded});
  auto slow = pool.ask(Slow{1}, 5s);
  world.run_until_idle();
  const auto count = who(pool, 20);
  world.advance(10ms);
  ASSERT_EQ(count.size(), 1U);  // never the one that waits in its coroutine
  EXPECT_NE(count.begin()->first, slow.get().value());
}

TEST_F(PoolTest, GivesTheSameKeyToTheWorkerThatStillHasIt) {
  const auto pool = start({.workers = 4, .routing = Routing::by_key});
  EXPECT_EQ(pool.tell(Rest{"a"}), base::Outcome::accepted);
  for (std::int64_t i = 0; i < 100; ++i) {
    tell_job(pool, "a", i);
    tell_job(pool, "b", i);
  }
  world.run_until_idle();
  EXPECT_EQ(log->in_order.size(), 100U);  // all "b", while "a" waits behind the rest
  world.advance(2s);
  ASSERT_EQ(log->in_order.size(), 200U);
  for (std::int64_t i = 0; i < 100; ++i) {
    EXPECT_EQ(log->in_order[static_cast<std::size_t>(i)].number, i);
    EXPECT_EQ(log->in_order[static_cast<std::size_t>(i) + 100].number, i);
    EXPECT_EQ(log->in_order[static_cast<std::size_t>(i) + 100].topic, "a");
  }
}

TEST_F(PoolTest, KeepsTheOrderOfAKeyWhileItsSizeChanges) {
  const auto pool = start({.workers = 2, .routing = Routing::by_key});
  for (std::int64_t i = 0; i < 600; ++i) {
    tell_job(pool, "topic" + std::to_string(i % 10), i);
    if (i % 100 == 50) {
      resize(pool, static_cast<std::uint32_t>(1 + (i / 100) % 4));
    }
    world.scheduler().step();
  }
  world.advance(1s);
  EXPECT_EQ(workers(), 2U);
  ASSERT_EQ(log->in_order.size(), 600U);
  std::map<std::string, std::int64_t> last;
  for (const Job& job : log->in_order) {
    EXPECT_LT(last.try_emplace(job.topic, -1).first->second, job.number);
    last[job.topic] = job.number;
  }
}

TEST_F(PoolTest, GivesABroadcastToEachAndTheFirstAnswerToTheAsker) {
  world.allow_exception("boom");
  const auto pool = start({.workers = 3, .routing = Routing::broadcast});
  tell_job(pool, "a", 1);
  world.run_until_idle();
  EXPECT_EQ(log->jobs_by_worker.size(), 3U);
  EXPECT_TRUE(world.ask(pool, Who{}).ok());
  EXPECT_EQ(world.ask(pool, Fail{}).error().kind, AskError::Kind::may_have_run);
}

TEST_F(PoolTest, GivesEachFreeWorkerOneMessageAtATime) {
  const auto pool = start({.workers = 3});
  for (std::int64_t i = 0; i < 30; ++i) {
    EXPECT_EQ(pool.tell(Slow{i}), base::Outcome::accepted);
  }
  world.run_until_idle();
  EXPECT_EQ(log->at_once, 3U);
  world.advance(95ms);
  EXPECT_EQ(log->slow.size(), 27U);
  world.advance(5ms);
  EXPECT_EQ(log->slow.size(), 30U);
  EXPECT_EQ(log->at_once_max, 3U);
}

TEST_F(PoolTest, FindsTheFreeWorkersOfALargePoolWhileItsSizeChanges) {
  const auto pool = start({.workers = 100});
  for (std::int64_t i = 0; i < 450; ++i) {
    EXPECT_EQ(pool.tell(Slow{i}), base::Outcome::accepted);
  }
  world.advance(15ms);
  EXPECT_EQ(log->slow.size(), 100U);
  EXPECT_EQ(log->at_once, 100U);
  resize(pool, 150);
  world.run_until_idle();
  EXPECT_EQ(log->at_once, 150U);
  resize(pool, 70);
  world.advance(15ms);
  EXPECT_EQ(log->at_once, 70U);
  world.advance(1s);
  EXPECT_EQ(log->slow.size(), 450U);
}

TEST_F(PoolTest, RoutesInALargePoolAsInASmallOne) {
  const auto count = who(start({.workers = 80, .routing = Routing::round_robin}), 160);
  ASSERT_EQ(count.size(), 80U);
  for (const auto& [worker, times] : count) {
    EXPECT_EQ(times, 2);
  }
  const auto pool = start({.workers = 80, .routing = Routing::by_key});
  EXPECT_EQ(pool.tell(Rest{"a"}), base::Outcome::accepted);
  for (std::int64_t i = 0; i < 100; ++i) {
    tell_job(pool, "a", i);
    tell_job(pool, "b", i);
  }
  world.run_until_idle();
  EXPECT_EQ(log->in_order.size(), 100U);
  world.advance(2s);
  ASSERT_EQ(log->in_order.size(), 200U);
  for (std::size_t i = 0; i < 200; ++i) {
    EXPECT_EQ(log->in_order[i].number, static_cast<std::int64_t>(i % 100));
  }
}

TEST_F(PoolTest, TakesAWorkerThatHasYetToAnswerForBusy) {
  const auto pool = start({.workers = 3});
  std::vector<Ask<std::uint64_t>> asks;
  for (int i = 0; i < 9; ++i) {
    asks.push_back(pool.ask(Later{}, 60s));
  }
  world.advance(149ms);
  EXPECT_FALSE(asks.back().is_ready());
  world.advance(1ms);
  for (auto& ask : asks) {
    ASSERT_TRUE(ask.is_ready());
    EXPECT_TRUE(ask.get().ok());
  }
}

TEST_F(PoolTest, TellsTheSenderThatItIsFull) {
  const auto pool = start({.mailbox_messages_max = 4, .workers = 1});
  std::int64_t accepted = 0;
  while (pool.tell(Slow{accepted}) == base::Outcome::accepted) {
    ++accepted;
    world.run_until_idle();
  }
  EXPECT_EQ(accepted, 5);  // the worker has one of them
  const auto refused = world.ask(pool, Who{}, 0s);
  EXPECT_EQ(refused.error().kind, AskError::Kind::not_run);
  EXPECT_EQ(refused.error().outcome, base::Outcome::mailbox_full);
  world.advance(1s);
  EXPECT_EQ(log->slow, (std::vector<std::int64_t>{0, 1, 2, 3, 4}));
  EXPECT_TRUE(world.ask(pool, Who{}).ok());
}

TEST_F(PoolTest, TakesABurstOfItsWholeBound) {
  const auto pool = start({.mailbox_messages_max = 40, .workers = 1});
  const auto fill = [&pool] {
    int accepted = 0;
    while (pool.tell(Slow{accepted}) == base::Outcome::accepted) {
      ++accepted;
    }
    return accepted;
  };
  for (int round = 0; round < 2; ++round) {
    world.run_until_idle();
    EXPECT_EQ(fill(), 40);
    world.run_until_idle();
    EXPECT_EQ(fill(), 1) << "the worker has one of them";
    world.advance(1min);
  }
}

TEST_F(PoolTest, DropsWhatExpiresOrIsCancelledWhileItWaits) {
  const auto pool = start({.workers = 1});
  EXPECT_EQ(pool.tell(Slow{0}), base::Outcome::accepted);
  world.run_until_idle();
  auto late = pool.ask(Slow{1}, 5ms);
  auto cancelled = pool.ask(Slow{2}, 60s);
  auto next = pool.ask(Slow{3}, 60s);
  world.run_until_idle();
  cancelled.cancel();
  world.advance(1s);
  EXPECT_FALSE(late.get().ok());
  EXPECT_TRUE(next.get().ok());
  EXPECT_EQ(log->slow, (std::vector<std::int64_t>{0, 3}));
}

TEST_F(PoolTest, LosesNothingWhenItIsMadeSmaller) {
  const auto pool = start({.workers = 4, .routing = Routing::round_robin});
  std::vector<Ask<std::uint64_t>> asks;
  for (std::int64_t i = 0; i < 40; ++i) {
    asks.push_back(i % 2 == 0 ? pool.ask(Slow{i}, 10s) : pool.ask(Later{}, 10s));
  }
  world.run_until_idle();
  resize(pool, 1);
  world.run_until_idle();
  EXPECT_EQ(workers(), 4U);  // three of them finish what they have
  world.advance(2s);
  EXPECT_EQ(workers(), 1U);
  for (auto& ask : asks) {
    EXPECT_TRUE(ask.get().ok());
  }
}

TEST_F(PoolTest, GrowsWhileMessagesWait) {
  const auto pool = start({.workers = 1});
  for (std::int64_t i = 0; i < 8; ++i) {
    EXPECT_EQ(pool.tell(Slow{i}), base::Outcome::accepted);
  }
  resize(pool, 8);
  world.advance(10ms);
  EXPECT_EQ(log->at_once_max, 8U);
  EXPECT_EQ(log->slow.size(), 8U);
}

TEST_F(PoolTest, RefusesAMessageThatItsWorkersDoNotKnow) {
  const auto pool = start({.workers = 1});
  struct Stranger {
    TROUPE_MESSAGE(Stranger)
  };
  const auto refused = world.ask(ActorRef<Protocol<Stranger>>{AnyRef{pool}}, Stranger{});
  EXPECT_EQ(refused.error().kind, AskError::Kind::not_run);
  EXPECT_EQ(refused.error().outcome, base::Outcome::refused);
}

TEST_F(PoolTest, EndsWhatWaitsAsNotRunWhenItIsStopped) {
  const auto pool = start({.workers = 1});
  auto begun = pool.ask(Slow{0}, 10s);
  world.run_until_idle();
  auto waiting = pool.ask(Slow{1}, 10s);
  auto idempotent = pool.ask(FailTimes{0}, 10s);
  world.run_until_idle();
  world.stop(pool);
  EXPECT_EQ(begun.get().error().kind, AskError::Kind::may_have_run);
  EXPECT_EQ(waiting.get().error().kind, AskError::Kind::not_run);
  EXPECT_EQ(idempotent.get().error().kind, AskError::Kind::not_run);
  EXPECT_EQ(world.system().actor_count(), 0U);
}

struct Urgent {
  using Reply = std::int64_t;
  static constexpr int priority = 1;
  TROUPE_MESSAGE(Urgent)
};
struct Usual {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(Usual)
};
/// Takes 20 ms, and says how many came before.
class Clerk : public Actor {
 public:
  using Protocol = actors::Protocol<Usual, Urgent>;
  Task<std::int64_t> on(Usual) { return work(); }
  Task<std::int64_t> on(Urgent) { return work(); }

 private:
  Task<std::int64_t> work() {
    const std::int64_t before = count_++;
    co_await delay(20ms);
    co_return before;
  }
  std::int64_t count_ = 0;
};

TEST_F(PoolTest, GivesOutWhatIsUrgentFirst) {
  const auto pool = world.spawn<Clerk>({.mailbox_by_priority = true, .workers = 1});
  std::vector<Ask<std::int64_t>> usual;
  for (int i = 0; i < 4; ++i) {
    usual.push_back(pool.ask(Usual{}, 1min));
    world.run_until_idle();  // the worker has one, and the pool holds one
  }
  auto urgent = pool.ask(Urgent{}, 1min);
  world.advance(1s);
  EXPECT_EQ(urgent.get().value(), 2);
  EXPECT_EQ(usual.back().get().value(), 4);
}

/// Owns a pool, and forwards to it.
class Owner : public Actor {
 public:
  using Protocol = actors::Protocol<Who>;
  explicit Owner(std::shared_ptr<Log> log) : log_(std::move(log)) {}
  void on_start() override { pool_ = spawn<Worker>({.workers = 2}, log_).value(); }
  void on(const Who& m, ReplyTo<std::uint64_t> reply) { (void)reply.forward(pool_, m); }

 private:
  std::shared_ptr<Log> log_;
  ActorRef<Worker> pool_;
};

TEST_F(PoolTest, IsAChildOfTheActorThatStartsIt) {
  const auto owner = world.spawn<Owner>({}, log);
  EXPECT_TRUE(world.ask(owner, Who{}).ok());
  EXPECT_EQ(world.system().actor_count(), 4U);
  world.stop(owner);
  EXPECT_EQ(world.system().actor_count(), 0U);
}

}  // namespace
}  // namespace troupe::actors
