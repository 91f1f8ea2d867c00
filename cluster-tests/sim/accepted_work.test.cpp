// Work that was accepted on one node is done on another, once, or its sender learns why not.

#include <gtest/gtest.h>

#include <chrono>
#include <stdexcept>
#include <string>

#include "actors/durable/backlog.hpp"
#include "cluster-tests/harness/fixture.hpp"

namespace troupe::harness {
namespace {

using namespace std::chrono_literals;
namespace control = node::control;

struct Counts {
  int handled = 0;
  int thrown = 0;
  int returned = 0;
  int jobs = 0;
  int gaps = 0;
  std::uint64_t missed = 0;
};

struct Item {
  bool throws = false;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Item, throws)
};
struct Job {
  TROUPE_MESSAGE(Job)
};
/// Replies how many were accepted.
struct Send {
  using Reply = int;
  std::string how;
  std::string to;
  int count = 1;
  TROUPE_MESSAGE(Send, how, to, count)
};

class Clerk : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Item, Send, actors::Missed>;
  explicit Clerk(Counts& counts) : counts_(counts) {}

  void on(const Item& m) {
    if (m.throws) {
      ++counts_.thrown;
      throw std::runtime_error{"a bug"};
    }
    ++counts_.handled;
  }
  int on(const Send& m) {
    for (int i = 0; i < m.count; ++i) {
      if (m.how == "deliver") {
        deliver(find<Clerk>(m.to), Item{i == 0});
      } else if (m.how == "subscribe") {
        subscribe<Item>(m.to);
      } else if (m.how == "job") {
        pipe(find<actors::Protocol<Job>>(m.to).ask(Job{}, 1h), [](const auto&) {});
      } else if (find<Clerk>(m.to).tell(Item{}) != base::Outcome::accepted) {
        return i;
      }
    }
    return m.count;
  }
  void on(const actors::Undelivered&) { ++counts_.returned; }
  void on(const actors::Missed& m) { counts_.missed += m.count; }

 private:
  Counts& counts_;
  TROUPE_STATE()
};

class SlowWorker : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Job>;
  explicit SlowWorker(Counts& counts) : counts_(counts) {}
  actors::Task<> on(Job) {
    ++counts_.jobs;
    co_await delay(1s);
  }

 private:
  Counts& counts_;
};

/// Has its parent confirm each job.
class Hand : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Job>;
  Hand(Counts& counts, const actors::AnyRef& parent) : counts_(counts), parent_(parent) {}
  actors::Task<> on(Job) {
    co_await delay(1s);
    const auto confirmed = co_await parent_.ask<Item>();
    counts_.jobs += confirmed.ok() ? 1 : 0;
  }

 private:
  Counts& counts_;
  actors::ActorRef<actors::Protocol<Item>> parent_;
};

/// Gives jobs to a pool of its own, and reads the news.
class Foreman : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Send, Item, actors::Missed>;
  explicit Foreman(Counts& counts) : counts_(counts) {}
  void on_start() override { subscribe<Item>("news"); }
  int on(const Send& m) {
    const auto hands = spawn<Hand>({.workers = 2}, std::ref(counts_), self()).value();
    for (int i = 0; i < m.count; ++i) {
      EXPECT_EQ(hands.tell(Job{}), base::Outcome::accepted);
    }
    return m.count;
  }
  void on(const Item&) {}
  void on(const actors::Missed&) { ++counts_.gaps; }

 private:
  Counts& counts_;
};

/// Its timer is faster than its handler.
class Ticker : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Job>;
  explicit Ticker(Counts& counts) : counts_(counts) {}
  void on_start() override { every(100ms, Job{}); }
  actors::Task<> on(Job) {
    ++counts_.jobs;
    co_await delay(1s);
  }

 private:
  Counts& counts_;
};

/// Answers each Job with an Item to itself.
class Sleeper : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Job, Item>;
  explicit Sleeper(Counts& counts) : counts_(counts) {}
  void on(const Job&) {
    ++jobs_;
    after(1ms, Item{});
  }
  void on(const Item&) { ++counts_.handled; }

 private:
  Counts& counts_;
  int jobs_ = 0;
  TROUPE_STATE(jobs_)
};

/// Each node hosts the names that begin with its own.
class WorkAcrossNodes : public WorldTest {
 protected:
  WorkAcrossNodes() : WorldTest({.demo = false}) {}
  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      const std::string name = node.id().name;
      node.host<Clerk>(name + "/*", {}, std::ref(counts_));
      node.host<Clerk>(name + "-small", {.mailbox_messages_max = 2}, std::ref(counts_));
      node.host<Foreman>("foreman", {}, std::ref(counts_));
      node.host<Foreman>("foreman/*", {}, std::ref(counts_));
      node.host<Ticker>("ticker", {}, std::ref(counts_));
      node.host<Ticker>("ticker/*", {}, std::ref(counts_));
      node.host<Sleeper>("sleeper/*", {.idle = 200ms}, std::ref(counts_));
      node.host<SlowWorker>(name + "-pool", {.workers = 1}, std::ref(counts_));
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
  }
  int send(const std::string& from, const Send& message) {
    return world.finish(world.node("n3").find<Clerk>(from).ask(message)).value();
  }
  template <class M>
  auto ask_control(const M& message) {
    const actors::ActorRef<actors::Protocol<M>> service{world.node("n3").control()};
    return world.finish(service.ask(message));
  }
  /// Gives jobs to a foreman and drains its node. Returns what the drain has lost.
  std::uint32_t drain_with_jobs(const std::string& name, int jobs) {
    (void)world.finish(world.node("n3").find<Foreman>(name).ask(Send{.count = jobs})).value();
    const std::string holder = ask_control(control::Describe{name})->where.node;
    std::uint32_t lost = 0;
    world.node(holder).leave([&lost](const control::DrainReply& reply) { lost = reply.lost; });
    world.leave(holder);
    world.run_for(30s);
    return lost;
  }
  void publish(int count) {
    for (int i = 0; i < count; ++i) {
      while (world.node("n3").publish("news", Item{}) != base::Outcome::accepted) {
        world.run_for(1ms);
      }
    }
  }

  Counts counts_;
};

TEST_F(WorkAcrossNodes, TellsOfAStoredActorWaitForCredit) {
  (void)send("n1/a", {"tell", "n2/b", 1});
  world.run_for(1s);
  EXPECT_EQ(send("n1/a", {"tell", "n2/b", 3'000}), 3'000);
  world.run_for(5s);
  EXPECT_EQ(counts_.handled, 3'001);
  EXPECT_EQ(send("n1/a", {"tell", "nobody", 3}), 0);
}

TEST_F(WorkAcrossNodes, AnExceptionIsAnAnswer) {
  const auto result = world.finish(world.node("n1").find<Clerk>("n2/b").ask(Item{true}));
  EXPECT_EQ(result.error().text(), "may_have_run (stopped): the actor crashed: a bug");
  EXPECT_EQ(counts_.thrown, 1);
}

TEST_F(WorkAcrossNodes, AStuckDeliveryIsExplainedAndRecalledFromAnyNode) {
  (void)send("n1/a", {"deliver", "n2/b", 3});
  world.run_for(20s);
  const control::WhyReply why = ask_control(control::Why{.name = "n1/a"}).value();
  EXPECT_EQ(why.state, "delivering");
  ASSERT_EQ(why.deliveries.size(), 1U);
  EXPECT_EQ(why.deliveries[0].to, "n2/b");
  EXPECT_GE(why.deliveries[0].age_ms, 20'000);
  EXPECT_NE(why.deliveries[0].failure.find("a bug"), std::string::npos);

  EXPECT_EQ(ask_control(control::Recall{"n1/a", "n2/c"}).error().code, base::Errc::not_found);
  EXPECT_EQ(ask_control(control::Recall{"n1/z", "n2/b"}).error().code, base::Errc::not_found);
  EXPECT_EQ(ask_control(control::Recall{"n1/a", "n2/b"}).value().message, "Item");
  world.run_for(20s);
  EXPECT_EQ(counts_.returned, 1);
  EXPECT_EQ(counts_.handled, 2);
}

TEST_F(WorkAcrossNodes, APoolDropsTheRequestsOfAnAskerThatWasStopped) {
  for (const char* asker : {"n1/remote", "n2/local"}) {
    (void)send(asker, {"job", "n2-pool", 20});
    world.run_for(1500ms);
    world.node("n3").stop(asker);
    world.run_for(30s);
    EXPECT_EQ(std::exchange(counts_.jobs, 0), 2) << asker;
  }
}

TEST_F(WorkAcrossNodes, APoolDropsTheRequestsOfANodeThatWasKilled) {
  (void)send("n1/a", {"job", "n2-pool", 20});
  world.run_for(1500ms);
  world.crash("n1");
  world.run_for(30s);
  EXPECT_EQ(counts_.jobs, 2);
}

TEST_F(WorkAcrossNodes, ADrainWaitsForChildrenAndTellsTheNextSubscriberOfTheGap) {
  EXPECT_EQ(drain_with_jobs("foreman/1", 10), 0U);
  EXPECT_EQ(counts_.jobs, 10);
  EXPECT_EQ(counts_.gaps, 1);
}

TEST_F(WorkAcrossNodes, ADrainReportsTheWorkOfChildrenThatItCutsOff) {
  EXPECT_GT(drain_with_jobs("foreman", 100), 0U);
  EXPECT_LT(counts_.jobs, 100);
  EXPECT_EQ(counts_.gaps, 1);
}

TEST_F(WorkAcrossNodes, ErasingAStateTellsOfItsWaitingDeliveries) {
  (void)send("n1/a", {"deliver", "n2/b", 1});
  (void)send("n1/b", {"deliver", "nobody", 1});
  world.run_for(1s);
  for (const std::string name : {"n1/a", "n1/b"}) {
    ASSERT_TRUE(ask_control(control::Stop{.name = name}).ok());
    EXPECT_EQ(ask_control(control::EraseState{name})->had_work, name == "n1/a");
  }
}

TEST(AllNodesLeave, WithoutWaitingForOneThatHasLeft) {
  for (const std::uint64_t seed : seeds(40 / sanitizer_share)) {
    Counts counts;
    World world{seed, {.demo = false}};
    world.prepare = [&](node::Node& node) { node.host<Clerk>("clerk/*", {}, std::ref(counts)); };
    ASSERT_TRUE(world.start_all());
    ASSERT_TRUE(world.finish(world.node("n1").find<Clerk>("clerk", seed).ask(Item{})).ok());
    for (const std::string& node : world.running()) {
      world.leave(node);
      world.run_for(world.random().below(2'000) * 1us);
    }
    EXPECT_TRUE(world.run_until([&] { return world.running().empty(); }, 5s)) << "seed " << seed;
  }
}

TEST_F(WorkAcrossNodes, ATimerDoesNotUndoAStop) {
  for (const char* name : {"ticker/1", "ticker"}) {
    world.node("n1").start<Ticker>(name);
    world.run_for(2s);
    world.node("n2").stop(name);
    world.run_for(1s);
    EXPECT_GT(std::exchange(counts_.jobs, 0), 0) << name;
    world.run_for(10s);
    EXPECT_EQ(counts_.jobs, 0) << name;
  }
}

TEST_F(WorkAcrossNodes, AHeldMessageToItselfOutlivesAnActorsSleep) {
  const auto sleeper = world.node("n1").find<Sleeper>("sleeper", 1);
  ASSERT_TRUE(world.finish(sleeper.ask(Item{})).ok());
  world.states().is_away = true;
  ASSERT_EQ(sleeper.tell(Job{}), base::Outcome::accepted);
  world.run_for(3s);
  world.states().is_away = false;
  world.run_for(3s);
  EXPECT_EQ(counts_.handled, 2);
}

TEST_F(WorkAcrossNodes, ATopicWaitsForARelayThatStandsStill) {
  for (const char* subscriber : {"n1/a", "n2/a"}) {
    (void)send(subscriber, {"subscribe", "news"});
  }
  world.run_for(1s);
  world.network().partition(world.address("n1"), world.address("n2"), transport::Direction::both);
  publish(4'000);
  world.run_for(300ms);
  world.network().heal();
  world.run_for(5s);
  EXPECT_EQ(counts_.handled, 8'000);
}

TEST_F(WorkAcrossNodes, AFullTopicRefusesMoreAndAccountsForAllThatItTook) {
  for (const char* subscriber : {"n1/a", "n2/a"}) {
    (void)send(subscriber, {"subscribe", "news"});
  }
  world.run_for(1s);
  world.network().partition(world.address("n1"), world.address("n2"), transport::Direction::both);
  std::uint64_t accepted = 0;
  for (int refused = 0; refused < 20;) {
    ASSERT_LT(accepted, 40'000U);
    const base::Outcome outcome = world.node("n3").publish("news", Item{});
    if (outcome == base::Outcome::accepted) {
      ++accepted;
      refused = 0;
    } else {
      ASSERT_EQ(outcome, base::Outcome::mailbox_full);
      ++refused;
      world.run_for(1ms);
    }
  }
  EXPECT_GT(accepted, actors::Backlog::messages_max);
  world.network().heal();
  world.run_for(5s);
  EXPECT_EQ(counts_.handled + counts_.missed, 2 * accepted);
}

TEST_F(WorkAcrossNodes, ASubscriberLearnsOfAGapAtTheEnd) {
  (void)send("n1-small", {"subscribe", "news"});
  world.run_for(1s);
  publish(50);
  world.run_for(5s);
  EXPECT_GT(counts_.missed, 0U);
  EXPECT_EQ(counts_.handled + counts_.missed, 50U);
}

}  // namespace
}  // namespace troupe::harness
