// Jobs, replies, reminders and erased states, while nodes come and go.

#include <gtest/gtest.h>

#include <map>
#include <stdexcept>
#include <string>

#include "cluster-tests/harness/fixture.hpp"

namespace troupe::harness {
namespace {

using namespace std::chrono_literals;
namespace control = node::control;

struct Render {
  using Reply = int;
  int number = 0;
  base::Duration time{};
  int failures = 0;  ///< of its first runs; -1: it is refused
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Render, number, time, failures)
};
struct Submit {
  std::string to;
  Render job;
  int count = 1;
  std::uint32_t attempts = 0;
  TROUPE_MESSAGE(Submit, to, job, count, attempts)
};
struct Results {
  int replies = 0;
  int failures = 0;
  int handled = 0;
  std::string why;
  TROUPE_MESSAGE(Results, replies, failures, handled, why)
};
struct Fetch {
  using Reply = Results;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Fetch)
};
struct Forget {
  base::Duration after{};
  TROUPE_MESSAGE(Forget, after)
};

struct Seen {
  std::map<int, int> runs;
  std::string last_node;
  std::string slow_node;  ///< if there is one, jobs take no time on the others
  int all_runs = 0;
  int objects = 0;
  int forgotten = 0;
  int notices_to_crash = 0;
  std::map<std::string, std::string> ticks;  ///< the node, by actor
};

class Renderer : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Render>;
  explicit Renderer(Seen& seen) : seen_(seen) {}
  actors::Task<int> on(Render m) {
    const int run = ++seen_.runs[m.number];
    ++seen_.all_runs;
    seen_.last_node = system().node().name;
    if (m.time > 0s && (seen_.slow_node.empty() || seen_.slow_node == seen_.last_node)) {
      co_await delay(m.time);
    }
    ++results_.handled;
    if (m.failures < 0) {
      throw actors::Refusal{"no such file"};
    }
    if (run <= m.failures) {
      throw std::runtime_error{"a bug"};
    }
    co_return 2 * m.number;
  }

 protected:
  Seen& seen_;
  Results results_;
};

/// Sends jobs, and is also the receiver with state.
class Desk : public Renderer {
 public:
  using Protocol = actors::Protocol<Render, Submit, Fetch, Forget>;
  using Renderer::on;
  explicit Desk(Seen& seen) : Renderer(seen) { ++seen.objects; }
  void on(Submit m) {
    for (int i = 0; i < m.count; ++i, ++m.job.number) {
      if (m.to == "pool") {
        deliver(find<Renderer>(m.to), m.job, {.attempts = m.attempts});
      } else {
        deliver(find<Renderer::Protocol>(m.to), m.job, {.attempts = m.attempts});
      }
    }
  }
  void on(const actors::Replied<Render>& r) {
    EXPECT_EQ(r.reply, 2 * r.message.number);
    ++results_.replies;
    if (seen_.notices_to_crash-- > 0) {
      throw std::runtime_error{"a bug in the sender"};
    }
  }
  void on(const actors::Replied<Fetch>&) { ADD_FAILURE(); }
  void on(const actors::Undelivered& u) {
    ++results_.failures;
    results_.why = u.why;
  }
  Results on(const Fetch&) const { return results_; }
  void on(const Forget& m) {
    seen_.forgotten += m.after == 0s ? 1 : 0;
    if (m.after == 0s) {
      erase_state();
    } else {
      remind(m.after, Forget{});
    }
  }
  TROUPE_STATE(results_)
};

struct OlderDesk : actors::Actor {
  using Protocol = actors::Protocol<Fetch>;
  Results on(const Fetch&) const { return {}; }
  TROUPE_STATE()
};

class Sensor : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Forget>;
  static constexpr bool restores_on_start = true;
  explicit Sensor(Seen& seen) : seen_(seen) {}
  void on_start() override {
    every(3s, Forget{});
    subscribe<Forget>("news");
  }
  void on(const Forget&) { seen_.ticks[name()] = system().node().name; }

 private:
  Seen& seen_;
  TROUPE_STATE()
};

class DurableWork : public WorldTest {
 protected:
  DurableWork() : WorldTest({.demo = false, .shares_store = true}) {}
  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      const std::string name = node.id().name;
      node.host<Desk>("desk/*", {.idle = 1s}, std::ref(seen_));
      node.host<Desk>("office", {}, std::ref(seen_));
      node.host<Desk>(name + "/*", {.idle = 1s}, std::ref(seen_));
      if (name == older_) {
        node.host<OlderDesk>("shop");
      } else {
        node.host<Desk>("shop", {}, std::ref(seen_));
      }
      node.host<Renderer>("pool", {.workers = 4}, std::ref(seen_));
      node.host<Renderer>("narrow", {.mailbox_messages_max = 8, .workers = 1}, std::ref(seen_));
      node.host<Renderer>("plain", {}, std::ref(seen_));
      node.host<Sensor>("sensor/*", {.idle = 1s}, std::ref(seen_));
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
  }
  template <class M>
  auto ask(const std::string& name, const M& message) {
    const actors::ActorRef<actors::Protocol<M>> to{
        world.node(world.running().back()).find_any(name)};
    return world.finish(to.ask(message, 20s)).value();
  }
  Results results_after(base::Duration time, const std::string& name) {
    world.run_for(time);
    return ask(name, Fetch{});
  }
  std::string holder_of(const std::string& name) {
    return ask(control::actor_name, control::Describe{name}).where.node;
  }
  void restart(const std::string& node) {
    world.node(node).leave([](const control::DrainReply& reply) { EXPECT_EQ(reply.lost, 0U); });
    world.leave(node);
    ASSERT_TRUE(world.run_until([&] { return !world.is_running(node); }, 8s));
    world.start(node);
    world.run_for(1s);
  }
  void kill_and_start(const std::vector<std::string>& nodes) {
    for (const std::string& node : nodes) {
      world.crash(node);
    }
    for (const std::string& node : nodes) {
      world.start(node);
    }
  }
  std::size_t entries_of(const std::string& name) {
    const auto page = world.states().connect()->read_entries({.name = name});
    return page.ok() ? page->state.entries.size() : 0;
  }

  Seen seen_;
  std::string older_;
};

class ToAnyReceiver : public DurableWork, public ::testing::WithParamInterface<const char*> {};
INSTANTIATE_TEST_SUITE_P(Deliver, ToAnyReceiver,
                         ::testing::Values("pool", "narrow", "plain", "office"),
                         [](const auto& each) { return std::string{each.param}; });

TEST_P(ToAnyReceiver, EachReplyTakesEffectOnceAlthoughItsHandlerCrashes) {
  seen_.notices_to_crash = 2;
  ask("desk/1", Submit{GetParam(), {}, 700});
  EXPECT_EQ(results_after(30s, "desk/1").replies, 700);
  EXPECT_EQ(seen_.all_runs, 700);
  EXPECT_EQ(entries_of("desk/1"), 0U);
}

TEST_P(ToAnyReceiver, AttemptsEndWithTheLastFailure) {
  ask("desk/1", Submit{GetParam(), {1, 0s, -1}, 1, 3});
  EXPECT_EQ(results_after(1s, "desk/1").why, "no such file");
  ask("desk/1", Submit{GetParam(), {2, 0s, 2}, 1, 3});
  EXPECT_EQ(results_after(2s, "desk/1").replies, 0);
  EXPECT_EQ(results_after(10s, "desk/1").replies, 1);
  ask("desk/1", Submit{GetParam(), {3, 0s, 9}, 1, 3});
  EXPECT_EQ(results_after(20s, "desk/1").why,
            "all 3 attempts have failed: the actor crashed: a bug");
  EXPECT_EQ(seen_.runs, (std::map<int, int>{{1, 1}, {2, 3}, {3, 3}}));
}

TEST_P(ToAnyReceiver, AttemptsCountAcrossTheDeathOfAllProcesses) {
  ask("desk/1", Submit{GetParam(), {1, 1h}, 1, 3});
  for (int run = 1; run <= 3; ++run) {
    ASSERT_TRUE(world.run_until([&] { return seen_.all_runs == run; }, 40s));
    kill_and_start(world.running());
  }
  EXPECT_EQ(results_after(40s, "desk/1").failures, 1);
  EXPECT_EQ(seen_.all_runs, 3);
}

TEST_P(ToAnyReceiver, ARollingRestartRepeatsNothingAndUsesNoAttempt) {
  const bool is_wide = std::string{GetParam()} == "pool";
  for (int i = 0; i < 30; ++i) {
    ask("desk/" + std::to_string(i), Submit{GetParam(), {4 * i, is_wide ? 900ms : 100ms}, 4, 1});
  }
  for (const std::string& node : world.running()) {
    restart(node);
  }
  world.run_for(40s);
  EXPECT_EQ(seen_.all_runs, 120);
  for (int i = 0; i < 30; ++i) {
    EXPECT_EQ(results_after(0s, "desk/" + std::to_string(i)).replies, 4) << i;
  }
}

TEST_P(ToAnyReceiver, AnOperatorSeesAndRecallsWhatKeepsFailing) {
  ask("desk/1", Submit{GetParam(), {1, 0s, 1'000}});
  world.run_for(10s);
  const auto why = ask(control::actor_name, control::Why{.name = "desk/1"});
  ASSERT_EQ(why.deliveries.size(), 1U);
  EXPECT_EQ(why.deliveries[0].failure, "the actor crashed: a bug");
  ask(control::actor_name, control::Recall{"desk/1", GetParam()});
  EXPECT_EQ(results_after(15s, "desk/1").why, "an operator has recalled it");
}

TEST_F(DurableWork, AnOperatorSeesTheCoroutineThatHoldsNoticesBack) {
  ask("desk/1", Submit{"pool", {1, 1s}});
  ask("desk/2", Submit{"desk/1", {2, 30s}});
  world.run_for(9s);
  const auto verdict = [&] {
    return ask(control::actor_name, control::Why{.name = "desk/1"}).verdict;
  };
  EXPECT_EQ(verdict().find("notices"), std::string::npos);
  world.run_for(3s);
  EXPECT_NE(verdict().find("its coroutine for Render has held notices back"), std::string::npos);
  EXPECT_EQ(results_after(20s, "desk/1").replies, 1);
  EXPECT_EQ(verdict().find("notices"), std::string::npos);
}

TEST_F(DurableWork, ALongJobGoesOnWhileItsSenderAndItsPoolMoveOrDie) {
  ask("desk/0", Submit{"pool", {100}});
  world.run_for(1s);
  const std::string first = holder_of("pool");
  const std::string sender = first + "/a";
  seen_.slow_node = first == "n1" ? "n2" : "n1";
  int jobs = 0;
  for (seen_.last_node.clear(); seen_.last_node != seen_.slow_node; world.run_for(100ms)) {
    ask(sender, Submit{"pool", {++jobs, 10min}});
  }
  restart(first);
  world.run_for(20s);
  for (const std::string& node : world.running()) {
    if (node != seen_.slow_node) {
      kill_and_start({node});
      world.run_for(20s);
    }
  }
  EXPECT_EQ(results_after(550s, sender).replies, jobs);
  EXPECT_EQ(seen_.runs[jobs], 1);
}

TEST_F(DurableWork, ABatchPausesWhileItsResultsCannotBeStored) {
  const int count = static_cast<int>(from_environment("TROUPE_REQUESTS", 4'000));
  ask("desk/1", Submit{"pool", {0, 1ms}, count});
  world.states().is_away = true;
  world.run_for(10s);
  EXPECT_LE(seen_.all_runs, 1'100);
  world.states().is_away = false;
  ASSERT_TRUE(world.run_until([&] { return seen_.all_runs == count; }, 5min));
  EXPECT_EQ(results_after(2s, "desk/1").replies, count);
}

TEST_F(DurableWork, TheLastNodeStoresTheResultsOfRunningJobsBeforeItLeaves) {
  world.leave("n2");
  world.leave("n3");
  world.run_for(3s);
  ask("desk/1", Submit{"pool", {0, 2s}, 20, 1});
  world.run_for(1s);
  world.node("n1").leave([](const control::DrainReply& reply) {
    EXPECT_EQ(reply.names_left, std::vector<std::string>{});  // the pool's jobs are stored
  });
  world.leave("n1");
  world.run_for(8s);
  world.start("n1");
  EXPECT_EQ(results_after(30s, "desk/1").replies, 20);
  EXPECT_EQ(seen_.all_runs, 20);
}

TEST_F(DurableWork, AJobForNobodyComesBack) {
  ask("desk/1", Submit{"nobody", {}});
  EXPECT_EQ(results_after(1s, "desk/1").why, "no actor has this name");
}

TEST_F(DurableWork, WorkForAnEmptyKeyComesBackWithTheRule) {
  ask("desk/1", Submit{"nobody/", {}});
  EXPECT_EQ(results_after(1s, "desk/1").why,
            "the key of 'nobody/' is empty; a key has at least one byte");
}

TEST_F(DurableWork, ADeliveryOfANewTypeWaitsForTheUpgradeOfItsReceiver) {
  older_ = "n4";
  world.start("n4");
  world.run_for(2s);
  ASSERT_TRUE(world.start_actor("n4", "shop", {.name = "shop"}).ok());
  ask("n1/a", Submit{"shop", {}, 2, 1});
  const Results waiting = results_after(5s, "n1/a");
  EXPECT_EQ(waiting.failures + waiting.replies, 0);
  older_.clear();
  restart("n4");
  EXPECT_EQ(results_after(15s, "n1/a").replies, 2);
}

TEST_F(DurableWork, RemindersComeWithNobodyAskingWhateverRestarts) {
  ask("office", Forget{60s});
  for (int i = 0; i < 50; ++i) {
    ask("desk/" + std::to_string(i), Forget{60s});
  }
  for (const std::string& node : world.running()) {
    restart(node);
  }
  kill_and_start(world.running());
  world.run_for(30s);
  EXPECT_EQ(seen_.forgotten, 0);
  const auto state = ask(control::actor_name, control::ReadState{"desk/7"});
  EXPECT_EQ(state.pending.reminders.size(), 1U);
  EXPECT_EQ(base::as_text(state.fields).find('$'), std::string_view::npos);
  ask(control::actor_name, control::SetState{"desk/7", state.fields});
  const auto why = ask(control::actor_name, control::Why{.name = "desk/7"});
  EXPECT_EQ(why.state, "asleep");
  ASSERT_EQ(why.reminders.size(), 1U);
  EXPECT_EQ(why.reminders[0].message, "Forget");
  world.run_for(40s);
  EXPECT_EQ(seen_.forgotten, 51);
  EXPECT_FALSE(world.states().has_row("desk/7"));
  EXPECT_FALSE(world.states().has_row("office"));
}

TEST_F(DurableWork, RemovingAStateTellsOfItsReminder) {
  ask("desk/1", Forget{1h});
  world.run_for(3s);
  EXPECT_TRUE(ask(control::actor_name, control::EraseState{"desk/1"}).had_work);
}

TEST_F(DurableWork, NothingIsLeftOfErasedSendersAndReceivers) {
  for (const char* receiver : {"desk/stays", "desk/goes", "office"}) {
    ask("desk/sender", Submit{receiver, {}, 3});
  }
  world.run_for(2s);
  for (const char* name : {"desk/sender", "desk/goes", "office"}) {
    ask(name, Forget{});
  }
  EXPECT_GT(entries_of("desk/stays"), 0U);
  const int objects = seen_.objects;
  world.run_for(6min);
  for (const char* name : {"desk/sender", "desk/goes", "office"}) {
    EXPECT_FALSE(world.states().has_row(name)) << name;
  }
  EXPECT_EQ(entries_of("desk/stays"), 0U);
  EXPECT_EQ(seen_.objects, objects);
  ask("desk/sender", Submit{"desk/stays", {}});
  EXPECT_EQ(results_after(1s, "desk/stays").handled, 4);
}

TEST_F(DurableWork, AnErasedReceiverRemembersASenderThatMayRepeat) {
  ask("n1/sender", Submit{"n2/receiver", {1, 1s}});
  world.run_for(500ms);
  world.crash("n1");
  ask("n2/receiver", Forget{});
  world.run_for(8min);
  world.start("n1");
  EXPECT_EQ(results_after(15s, "n1/sender").replies, 1);
  EXPECT_EQ(seen_.all_runs, 1);
  EXPECT_TRUE(world.run_until([&] { return !world.states().has_row("n2/receiver"); }, 5min));
}

TEST_F(DurableWork, TheDeliveriesOfAnErasedSenderStillEnd) {
  ask("desk/1", Submit{"office", {1, 3s, -1}});
  ask("desk/1", Submit{"pool", {2, 5s}});
  ask("desk/1", Forget{});
  const Results results = results_after(20s, "desk/1");
  EXPECT_EQ(results.failures, 1);
  EXPECT_EQ(results.replies, 1);
  EXPECT_EQ(seen_.all_runs, 2);
}

TEST_F(DurableWork, TimersThatOnStartRestoresPinNothing) {
  for (int i = 0; i < 100; ++i) {
    ask("sensor/" + std::to_string(i), Forget{});
  }
  world.start("n4");
  world.run_for(2s);
  ask(control::actor_name, control::Rebalance{});
  world.run_for(20s);
  seen_.ticks.clear();
  world.run_for(4s);
  EXPECT_EQ(seen_.ticks.size(), 100U);
  EXPECT_GT(std::ranges::count_if(seen_.ticks, [](const auto& at) { return at.second == "n4"; }),
            10);
}

TEST_F(DurableWork, TimersOfVeryManyActorsGoOnAfterADrain) {
  for (int i = 0; i < 3'600; ++i) {
    ASSERT_EQ(world.node("n1").find<Sensor>("sensor", i).tell(Forget{}), base::Outcome::accepted);
  }
  world.run_for(2s);
  restart("n2");
  seen_.ticks.clear();
  world.run_for(4s);
  EXPECT_EQ(seen_.ticks.size(), 3'600U);
}

TEST_F(DurableWork, AReceiverThatBeginsWithoutItsSendersHandlesNoRepeat) {
  world.states().failing = 0.1;
  for (int i = 0; i < 40; ++i) {
    ask("n1/" + std::to_string(i), Submit{"n2/hub", {i, 1s}});
  }
  world.crash("n1");
  world.run_for(20s);
  kill_and_start({"n2"});
  world.start("n1");
  EXPECT_EQ(results_after(90s, "n2/hub").handled, 40);
  EXPECT_EQ(ask("n1/7", Fetch{}).replies, 1);
  world.states().failing = 0;
  ask("n2/hub", Forget{});
  EXPECT_TRUE(world.run_until([&] { return !world.states().has_row("n2/hub"); }, 5min));
}

TEST_F(DurableWork, ANameThatOnlyReadLeavesNothingAlthoughItsNodeDies) {
  ask("n1/reader", Fetch{});
  kill_and_start({"n1"});
  ASSERT_TRUE(world.states().has_row("n1/reader"));
  EXPECT_TRUE(world.run_until([&] { return !world.states().has_row("n1/reader"); }, 4min));
  EXPECT_EQ(seen_.objects, 1);
  EXPECT_FALSE(world.node("n3").core().names().known_ref("n1/reader"));
}

}  // namespace
}  // namespace troupe::harness
