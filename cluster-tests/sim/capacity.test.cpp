// Nodes with more work than they can do, moves by load, and the witness.

#include "cluster-tests/harness/fixture.hpp"
#include "node/control/control_actor.hpp"
#include "node/monitoring/metrics.hpp"
#include "registry/slots.hpp"

namespace troupe::harness::capacity {
namespace {

using namespace std::chrono_literals;

struct Bump {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(Bump)
};
class Meter : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Bump>;
  explicit Meter(int* bumps) : bumps_(*bumps) {}
  std::int64_t on(const Bump&) {
    ++bumps_;
    return ++count_;
  }

 private:
  int& bumps_;
  std::int64_t count_ = 0;
  TROUPE_STATE(count_)
};

class Capacity : public WorldTest {
 protected:
  using Counts = std::map<std::string, int>;

  Capacity() : WorldTest({.demo = false, .shares_store = true}) {
    world.names().proves_deaths = false;
    world.prepare = [this](node::Node& node) {
      node.host<Meter>("meter/*", {.idle = 100h}, &bumps);
    };
  }
  void start(const std::vector<StartOptions>& nodes, int meters = 60) {
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      world.start("n" + std::to_string(i + 1), nodes[i]);
    }
    world.run_for(5s);
    ASSERT_TRUE(world.has_converged()) << world.differences();
    for (int key = 0; key < meters; ++key) {
      (void)meter(key).tell(Bump{});
    }
    world.run_for(12s);
  }
  actors::ActorRef<Meter> meter(int key) { return world.node("n1").find<Meter>("meter", key); }
  std::string holder(const std::string& name) {
    return world.node("n1").core().hosting().status(name).value_or(node::control::NameRow{}).node;
  }
  std::vector<std::string> meters_on(const std::string& node, std::size_t count) {
    std::vector<std::string> names;
    for (int key = 0; key < 60 && names.size() < count; ++key) {
      if (const std::string name = "meter/" + std::to_string(key); holder(name) == node) {
        names.push_back(name);
      }
    }
    EXPECT_EQ(names.size(), count);
    return names;
  }
  Counts holders(const std::vector<std::string>& names) {
    Counts counts;
    for (const std::string& name : names) {
      ++counts[holder(name)];
    }
    return counts;
  }
  /// As their askers do, it wakes those that have moved.
  void heat(const std::vector<std::string>& names, base::Duration time) {
    world.set_hot_actors(names);
    for (const base::TimePoint end = world.now() + time; world.now() < end; world.run_for(1s)) {
      for (const std::string& name : names) {
        EXPECT_TRUE(world.finish(world.node("n1").find<Meter>(name).ask(Bump{})).ok());
      }
    }
  }
  node::CapacityFigures figures(const std::string& node) {
    return world.node(node).core().metrics_snapshot().capacity;
  }
  std::uint64_t moves() {
    std::uint64_t sum = 0;
    for (const std::string& node : world.running()) {
      sum += figures(node).moves_by_load;
    }
    return sum;
  }
  base::Duration time_to_answer(const std::string& name) {
    const base::TimePoint began = world.now();
    const auto answers = [&] {
      return world.finish(world.node("n1").find<Meter>(name).ask(Bump{})).ok();
    };
    while (!answers() && world.now() < began + 20s) {
    }
    return world.now() - began;
  }

  int bumps = 0;
};

TEST_F(Capacity, OfASlowStoreGoesToAskersThatGetAnAnswer) {
  start({{}}, 2'000);
  world.states().time_a_save = 10ms;
  std::vector<std::shared_ptr<Asked<std::int64_t>>> asks;
  for (int i = 0; i < 8'000; ++i) {  // ten times its capacity
    if (i == 4'000) {
      asks.clear();
      bumps = 0;
    }
    asks.push_back(world.follow(meter(i % 2'000).ask(Bump{}, 2s)));
    world.run_for(1ms);
  }
  EXPECT_TRUE(figures("n1").overloads.at("store"));
  world.run_for(2s);
  const auto answered =
      std::ranges::count_if(asks, [](const auto& one) { return one->result->ok(); });
  EXPECT_GE(answered, 320);
  EXPECT_GE(answered, bumps * 8 / 10);
  EXPECT_LT(time_to_answer("meter/1"), 100ms);
  world.run_for(5s);
  EXPECT_FALSE(figures("n1").overloads.at("store"));
}

TEST_F(Capacity, OfManyNodesIsNotSpentOnTheFirstHoldersOfSlots) {
  start(std::vector<StartOptions>(12), 0);
  for (int key = 0; key < 40; ++key) {
    const base::TimePoint began = world.now();
    std::vector<std::shared_ptr<Asked<std::int64_t>>> asks;
    for (const std::string node : {"n1", "n2", "n3"}) {
      asks.push_back(world.follow(world.node(node).find<Meter>("meter", key).ask(Bump{})));
      world.run_for(std::chrono::microseconds{100 * key});
    }
    world.run_for(300ms);
    for (const auto& each : asks) {
      ASSERT_TRUE(each->result && each->result->ok());
      EXPECT_LT(each->until - began, 150ms);
    }
  }
  const std::uint64_t before = world.names().requests;
  for (int key = 40; key < 60; ++key) {
    EXPECT_LT(time_to_answer("meter/" + std::to_string(key)), 50ms);
  }
  EXPECT_LT(world.names().requests - before, 20U * 8);
}

TEST_F(Capacity, OfManyNodesIsNotSpentOnAReadForEachChange) {
  start(std::vector<StartOptions>(12));
  const std::uint64_t before = world.names().requests;
  for (int key = 0; key < 60; ++key) {
    world.node("n1").start<Meter>("meter/" + std::to_string(key));
    world.run_for(4ms);
  }
  EXPECT_LT(world.names().requests - before, 12U * 20);
}

TEST_F(Capacity, OfManyNodesIsNotSpentOnAllMovesAtOnce) {
  start(std::vector<StartOptions>(14), 600);
  world.start("n15");
  const auto moved = [this] {
    return std::ranges::count(world.node("n1").core().cluster().names(), world.node("n15").id(),
                              &registry::Record::holder);
  };
  world.run_for(12s);
  const auto early = moved();
  EXPECT_GT(early, 0);
  world.run_for(12s);
  EXPECT_GT(moved(), early);
}

TEST_F(Capacity, IsNotSpentOnARequestThatANodePassesToItsEarlierIncarnation) {
  start({{}, {}, {}});
  const std::string name = meters_on("n3", 1).at(0);
  world.crash("n3");
  node::Node& again = world.start("n3");
  ASSERT_TRUE(world.run_until([&] { return again.is_ready(); }, 2s));
  ASSERT_EQ(again.core().hosting().status(name).value_or(node::control::NameRow{}).node, "n3");
  const actors::ActorRef<node::ControlActor> control{again.control()};
  const auto erased = world.follow(control.ask<node::control::EraseState>(name));
  EXPECT_TRUE(world.run_until([&] { return erased->is_over(); }, 1s));
}

TEST_F(Capacity, IsSharedByWeight) {
  start({{}, {.weight = 2}, {.weight = 5}}, 3'000);
  Counts slots;
  for (const registry::Record& record : world.node("n1").core().cluster().names()) {
    slots[record.holder.name] += record.name.starts_with("meter/") ? 1 : 0;
  }
  EXPECT_EQ(slots, (Counts{{"n1", 32}, {"n2", 64}, {"n3", 160}}));
}

TEST_F(Capacity, OfIdleNodesGoesToHotActorsWhichThenStay) {
  start({{}, {}, {}, {}});
  const auto hot = meters_on("n2", 8);
  heat(hot, 8s);
  EXPECT_EQ(moves(), 0U);
  EXPECT_TRUE(figures("n2").overloads.at("workers"));
  heat(hot, 30s);
  const Counts spread{{"n1", 2}, {"n2", 2}, {"n3", 2}, {"n4", 2}};
  EXPECT_EQ(holders(hot), spread);
  const std::uint64_t moved = moves();
  heat(hot, 20s);
  EXPECT_EQ(holders(hot), spread);
  EXPECT_EQ(moves(), moved);
}

TEST_F(Capacity, IsEvenedAtOnceForAnOperatorWhoIsToldWhy) {
  start({{}, {}, {}});
  const auto hot = meters_on("n2", 6);
  heat(hot, 3s);
  const actors::ActorRef<node::ControlActor> control{world.node("n1").control()};
  for (const bool is_dry_run : {true, false}) {
    EXPECT_EQ(holders(hot), (Counts{{"n2", 6}}));
    const auto plan = world.finish(control.ask<node::control::Rebalance>(is_dry_run)).value();
    ASSERT_EQ(plan.moves.size(), 2U);
    EXPECT_NE(plan.moves[0].reason.find("n2 is overloaded"), std::string::npos);
    heat(hot, 1s);
  }
  EXPECT_EQ(holders(hot), (Counts{{"n1", 2}, {"n2", 2}, {"n3", 2}}));
}

TEST_F(Capacity, MovesNothingIfAllAreOverloadedOrDoNotTakePart) {
  start({{}, {}, {.rebalance_by_load = false}});
  auto hot = meters_on("n1", 8);
  std::ranges::copy(meters_on("n2", 3), std::back_inserter(hot));
  heat(hot, 30s);
  heat(meters_on("n3", 8), 30s);
  EXPECT_EQ(moves(), 0U);
}

TEST_F(Capacity, OfADeadNodeIsReplacedAtOnceOnlyWithAWitness) {
  start({{}, {}, {}, {}});
  const std::string witnessed = meters_on("n3", 1).at(0);
  const std::string unseen = meters_on("n4", 1).at(0);
  const auto note = world.witness_note("n3");
  world.crash("n3");
  world.report_death(note);
  EXPECT_LT(time_to_answer(witnessed), 150ms);
  world.crash("n4");
  EXPECT_GT(time_to_answer(unseen), 2s);
}

TEST_F(Capacity, IsKeptByANodeWhoseDeathIsReportedLateOrWrongly) {
  start({{}, {}, {}});
  const auto earlier = world.witness_note("n3");
  world.crash("n3");
  const base::NodeId life = world.start("n3").id();
  world.run_for(10s);
  world.report_death(earlier);
  world.report_death(world.witness_note("n3"));
  world.run_for(10s);
  world.freeze("n3");
  world.run_for(1500ms);
  world.thaw("n3");
  world.run_for(5s);
  EXPECT_EQ(world.node("n3").id(), life);
  EXPECT_TRUE(world.node("n3").is_ready());
}

}  // namespace
}  // namespace troupe::harness::capacity
