// What an operator sees of a cluster, and what the operator's commands cost its actors.

#include <gtest/gtest.h>

#include <algorithm>

#include "cluster-tests/harness/fixture.hpp"
#include "node/control/control_actor.hpp"

namespace troupe::harness {
namespace {

using namespace std::chrono_literals;
namespace control = node::control;

struct Pulse {
  using Reply = std::int64_t;
  bool sets_timer = false;
  std::int64_t takes_ms = 0;
  TROUPE_MESSAGE(Pulse, sets_timer, takes_ms)
};

class PulseMeter : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Pulse>;
  actors::Task<std::int64_t> on(Pulse m) {
    if (m.sets_timer) {
      after(1000h, Pulse{});
    }
    if (m.takes_ms > 0) {
      co_await delay(std::chrono::milliseconds{m.takes_ms});
    }
    co_return ++pulses_;
  }

 private:
  std::int64_t pulses_ = 0;
  TROUPE_STATE(pulses_)
};

class Operating : public WorldTest {
 protected:
  using Nodes = std::vector<std::string>;

  Operating() : WorldTest({.seeds = {"n1", "n2"}, .demo = false, .shares_store = true}) {}
  void SetUp() override {
    world.prepare = [](node::Node& node) {
      node.host<PulseMeter>("meter/*");
      node.host<PulseMeter>("main");
    };
    ASSERT_TRUE(world.start_all());
  }

  template <class M>
  typename M::Reply command(const M& message) {
    const actors::ActorRef<node::ControlActor> service{world.node("n1").control()};
    return world.finish(service.ask(message)).value();
  }
  auto pulse(int meter, Pulse message = {}) {
    return world.follow(world.node("n1").find<PulseMeter>("meter", meter).ask(message, 30s));
  }
  void wake(int meters, Pulse message = {}) {
    std::vector<std::shared_ptr<Asked<std::int64_t>>> asks;
    asks.reserve(static_cast<std::size_t>(meters));
    for (int i = 0; i < meters; ++i) {
      asks.push_back(pulse(i, message));
    }
    for (const auto& asked : asks) {
      ASSERT_TRUE(world.run_until([&] { return asked->is_over(); }, 30s));
    }
  }
  double metric(const std::string& node, const std::string& series) {
    const std::string text = world.node(node).metrics();
    const std::size_t at = text.find("\n" + series + " ");
    return at == std::string::npos ? -1 : std::stod(text.substr(at + series.size() + 2));
  }
  std::int64_t awake_on(const std::string& node) {
    return world.node(node).core().hosting().list_actors({.limit = 1}).total;
  }
};

TEST_F(Operating, EverySurfaceShowsAPause) {
  wake(1);
  world.names().down_until = world.now() + 30s;
  world.run_for(20s);
  const control::StatusReply status = command(control::Status{});
  EXPECT_FALSE(status.ready);
  EXPECT_EQ(status.members.at(1).state, "paused");
  EXPECT_GT(status.members.at(1).conditions.at(0).since_ms, 15'000);
  EXPECT_EQ(command(control::List{}).names.at(0).state, "paused");
  EXPECT_EQ(command(control::Why{"meter/0"}).conditions.at(0).code, "paused");
  EXPECT_TRUE(command(control::Health{}).live);
  EXPECT_EQ(metric("n1", "troupe_ready"), 0);
  EXPECT_EQ(metric("n1", "troupe_condition{code=\"paused\"}"), 1);
  EXPECT_GT(metric("n1", "troupe_store_failing_seconds"), 15);
  world.run_for(15s);
  EXPECT_TRUE(command(control::Health{}).conditions.empty());
  EXPECT_EQ(metric("n1", "troupe_condition{code=\"paused\"}"), 0);
}

TEST_F(Operating, ANodeThatCannotSaveIsNotReady) {
  wake(1);
  world.states().is_away = true;
  pulse(0);
  world.run_for(4s);
  const control::WhyReply why = command(control::Why{"meter/0"});
  EXPECT_EQ(why.state, "unsaved");
  EXPECT_EQ(why.conditions.at(0).code, "store_failing");
  EXPECT_FALSE(world.node(why.where.node).health().ready);
  EXPECT_GT(metric(why.where.node, "troupe_store_oldest_seconds"), 3);
  world.states().is_away = false;
  EXPECT_TRUE(world.run_until([&] { return world.node(why.where.node).health().ready; }, 10s));
}

TEST_F(Operating, ANodeThatStandsStillIsNotLive) {
  world.freeze("n2");
  world.run_for(11s);
  EXPECT_FALSE(world.node("n2").health().live);
  world.thaw("n2");
  EXPECT_TRUE(world.run_until([&] { return world.node("n2").health().live; }, 2s));
}

TEST_F(Operating, RepliesNameTheNodeThatDoesNotAnswer) {
  const auto silent_in = [&](const auto& message) {
    world.run_for(3s);
    world.freeze("n2");
    Nodes nodes = command(message).unanswered;
    world.thaw("n2");
    return nodes;
  };
  EXPECT_EQ(command(control::Status{}).unanswered, Nodes{});
  EXPECT_EQ(silent_in(control::Status{}), Nodes{"n2"});
  EXPECT_EQ(silent_in(control::List{}), Nodes{"n2"});
  EXPECT_EQ(silent_in(control::Ledger{}), Nodes{"n2"});
  EXPECT_EQ(silent_in(control::Rebalance{}), Nodes{"n2"});
}

TEST_F(Operating, PagesHaveEachNameOnce) {
  wake(300);
  ASSERT_TRUE(world.finish(world.node("n1").find<PulseMeter>("main").ask(Pulse{})).ok());
  world.run_for(1s);
  const std::map<std::string, std::size_t> counts{
      {"", 301}, {"main", 1}, {"meter/", 300}, {"meter/1", 111}, {"x", 0}};
  for (const auto& [prefix, count] : counts) {
    for (const std::uint32_t limit : {7U, 100U, 1'000'000U}) {
      std::vector<std::string> names;
      control::List request{.prefix = prefix, .limit = limit};
      do {
        const control::ListReply page = command(request);
        EXPECT_LE(page.names.size(), limit);
        std::ranges::transform(page.names, std::back_inserter(names), &control::NameRow::name);
        request.after = page.next;
      } while (!request.after.empty());
      EXPECT_EQ(names.size(), count) << prefix << " by " << limit;
      EXPECT_EQ(std::ranges::adjacent_find(names, std::greater_equal{}), names.end());
    }
  }
  EXPECT_EQ(command(control::List{.limit = 7}).total, 301);
}

TEST_F(Operating, StatusSaysWhichPinsKeepANodeEmpty) {
  wake(600, {.sets_timer = true});
  world.start("n3");
  world.run_for(15s);
  const control::MemberRow holder = command(control::Status{}).members.at(0);
  EXPECT_EQ(holder.state, "up");
  ASSERT_EQ(holder.conditions.size(), 1U);
  for (const char* part : {"n3", "meter/*", "has a timer", "remind", "restores_on_start"}) {
    EXPECT_NE(holder.conditions[0].text.find(part), std::string::npos) << holder.conditions[0].text;
  }
  world.leave("n3");
  world.run_for(5s);
  EXPECT_TRUE(command(control::Health{}).conditions.empty());
}

TEST_F(Operating, AFewPinsAreNoCondition) {
  wake(600);
  wake(20, {.sets_timer = true});
  world.start("n3");
  EXPECT_FALSE(world.run_until(
      [&] { return !world.node("n1").core().hosting().rebalancer().pins().empty(); }, 20s));
  EXPECT_GT(awake_on("n1"), 0);
}

TEST_F(Operating, ALargeDrainEndsFewActorsAtATimeAndLosesNothing) {
  wake(2'400);
  wake(20, {.sets_timer = true});
  std::vector<std::shared_ptr<Asked<std::int64_t>>> asks;
  for (int i = 20; i < 30; ++i) {
    asks.push_back(pulse(i, {.takes_ms = 1'500}));
  }
  world.run_for(100ms);
  const std::int64_t held = awake_on("n2");
  std::optional<control::DrainReply> left;
  world.node("n2").core().leave([&](const control::DrainReply& reply) { left = reply; });
  for (int next = 30; !left;) {
    const std::int64_t before = awake_on("n2");
    if (next < 400) {
      asks.push_back(pulse(next++));
    }
    world.run_for(1ms);
    ASSERT_LT(before - awake_on("n2"), held / 4);
  }
  EXPECT_EQ(left->lost, 0U);
  EXPECT_EQ(left->moved, held);
  world.run_for(2s);
  for (const auto& asked : asks) {
    EXPECT_TRUE(asked->result && asked->result->value_or(-1) == 2);
  }
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(command(control::Describe{"meter/" + std::to_string(i)}).where.state, "running");
  }
}

TEST_F(Operating, ALargeDrainOfAllNodesKeepsTheStates) {
  wake(2'400);
  world.leave("n2");
  world.run_for(20ms);
  world.leave("n1");
  ASSERT_TRUE(world.run_until([&] { return world.running().empty(); }, 10s));
  ASSERT_TRUE(world.start_all());
  for (int i = 0; i < 2'400; i += 100) {
    EXPECT_EQ(world.finish(world.node("n1").find<PulseMeter>("meter", i).ask(Pulse{})).value_or(-1),
              2);
  }
}

}  // namespace
}  // namespace troupe::harness
