// Supervision trees. Each scenario runs with the children on their supervisor's node, and on
// others.

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "base/log.hpp"
#include "cluster-tests/harness/fixture.hpp"

namespace troupe::harness::trees {
namespace {

using namespace std::chrono_literals;
using actors::Restart;
using actors::SpawnOptions;
using actors::Strategy;

struct Snap {
  TROUPE_MESSAGE(Snap)
};
struct Wither {
  TROUPE_MESSAGE(Wither)
};
struct Rustle {
  TROUPE_MESSAGE(Rustle)
};

/// What the actors of a tree do, and what they have done. They go by the last part of their names.
struct Plot {
  std::map<std::string, std::vector<std::string>> children{{"top", {"z", "m", "a"}}};
  std::map<std::string, int> failing_starts;
  /// "+" for a start, "-" for a stop, "!" for an exception, "?" for Terminated at the parent.
  std::string log;
  std::set<std::string> running;

  void note(char what, const std::string& who) { log += (log.empty() ? "" : " ") + (what + who); }
};

std::string last_part(const std::string& name) {
  return name.substr(name.rfind('/') + 1);
}

class Branch : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Snap, Wither, Rustle>;
  explicit Branch(Plot& its_plot) : plot(its_plot) {}

  void on_start() override {
    if (plot.failing_starts[who()]-- > 0) {
      on(Snap{});
    }
    plot.note('+', who());
    plot.running.insert(who());
    for (const std::string& child : plot.children[who()]) {
      start<Protocol>(name(), child);
    }
  }
  void on_stop(actors::ExitReason /*reason*/) override {
    plot.note('-', who());
    plot.running.erase(who());
  }
  void on(const Snap& /*snap*/) {
    plot.note('!', who());
    plot.running.erase(who());
    throw std::runtime_error{"it snaps"};
  }
  void on(const Wither& /*wither*/) { stop(); }
  void on(const Rustle& /*rustle*/) {}

 protected:
  [[nodiscard]] std::string who() const { return last_part(name()); }
  Plot& plot;
};

/// Goes on when a child is given up.
class Trunk : public Branch {
 public:
  using Branch::Branch;
  using Branch::on;
  void on(const actors::Terminated& m) { plot.note('?', last_part(m.name)); }
};

enum class Children : std::uint8_t { on_the_same_node, on_other_nodes };

class TreeRows : public testing::TestWithParam<Children> {
 protected:
  void TearDown() override { EXPECT_EQ(world->problems(), std::vector<std::string>{}); }

  /// Starts a new cluster, with "top" on n1. `m` are the options of "top/m".
  std::string plant(const SpawnOptions& top, const SpawnOptions& m = {}) {
    world = std::make_unique<World>(seed(1), WorldOptions{.demo = false, .shares_store = true});
    plot.log.clear();
    plot.running.clear();
    world->prepare = [this, top, m](node::Node& node) {
      const bool is_near = node.id().name == "n1" || node.id().name == "spare";
      if (is_near) {
        node.host<Trunk>("top", top, std::ref(plot));
      }
      if (is_near == (GetParam() == Children::on_the_same_node)) {
        node.host<Branch>("top/*", {}, std::ref(plot));
        node.host<Branch>("top/m", m, std::ref(plot));
      }
    };
    EXPECT_TRUE(world->start_all());
    world->node("n1").start<Trunk>("top");
    return watch();
  }
  std::string plant_three_levels(Strategy strategy, const SpawnOptions& m = {}) {
    plot.children = {{"top", {"z", "m", "a"}}, {"m", {"m2", "m1"}}, {"a", {"a1"}}};
    return plant({.strategy = strategy, .restarts_subtree = true}, m);
  }
  std::string watch(base::Duration time = 2s) {
    world->run_for(time);
    return std::exchange(plot.log, {});
  }
  template <class Message>
  void tell(const std::string& name, Message message) {
    EXPECT_EQ(world->node("n2").find<Branch::Protocol>(name).tell(message),
              base::Outcome::accepted);
  }
  template <class Message = Snap>
  std::string after(const std::string& name, Message message = {}) {
    tell(name, message);
    return watch();
  }

  using Names = std::set<std::string>;
  static constexpr const char* whole_start = "+top +z +m +m2 +m1 +a +a1";
  Plot plot;
  std::unique_ptr<World> world;
};

TEST_P(TreeRows, EachStrategyRestartsTheRightChildrenAndStopsThemInReverse) {
  for (const bool restarts_subtree : {false, true}) {
    for (const auto& [strategy, log] : {std::pair{Strategy::one_for_one, "!m +m"},
                                        {Strategy::rest_for_one, "!m -a +m +a"},
                                        {Strategy::one_for_all, "!m -a -z +z +m +a"}}) {
      plant({.strategy = strategy, .restarts_subtree = restarts_subtree});
      EXPECT_EQ(after("top/m"), log);
    }
  }
}

// Listed: with one_for_one and without restarts_subtree they start all at once. An order costs
// each child two writes of the whole tree, and a child without a host would hold up the later ones.
TEST_P(TreeRows, ChildrenFirstStartInOrder) {
  EXPECT_EQ(plant({.strategy = Strategy::one_for_all}), "+top +z +m +a");
  EXPECT_EQ(plant({.strategy = Strategy::rest_for_one}), "+top +z +m +a");
  EXPECT_EQ(plant({.restarts_subtree = true}), "+top +z +m +a");
  plant({});
  EXPECT_EQ(plot.running, (Names{"top", "z", "m", "a"}));
}

TEST_P(TreeRows, ATemporaryChildNeverRestartsAfterItsOwnFailure) {
  const SpawnOptions temporary{.restart = {.restart = Restart::temporary}};
  plant({}, temporary);
  EXPECT_EQ(after("top/m"), "!m ?m");
  plant({.strategy = Strategy::rest_for_one}, temporary);
  after("top/m");
  EXPECT_EQ(plot.running, (Names{"top", "z", "a"}));
  world->node("n1").start<Branch>("top/m");
  watch();
  EXPECT_EQ(plot.running, (Names{"top", "z", "m", "a"}));
  plant({.strategy = Strategy::rest_for_one}, temporary);
  EXPECT_EQ(after("top/z"), "!z -a -m +z +m +a");
}

// Listed: in Erlang it stays down. A started name runs until somebody calls stop(name).
TEST_P(TreeRows, ATransientChildThatStopsBeginsAgain) {
  plant({});
  EXPECT_EQ(after("top/m", Wither{}), "-m +m");
  plant({.strategy = Strategy::rest_for_one});
  EXPECT_EQ(after("top/m", Wither{}), "-m -a +m +a");
}

TEST_P(TreeRows, AChildThatIsGivenUpLeavesNoHalfOfAGroup) {
  for (const Strategy strategy : {Strategy::rest_for_one, Strategy::one_for_all}) {
    plant({.strategy = strategy}, {.restart = {.restarts_max = 0}});
    after("top/m");
    EXPECT_EQ(plot.running, (Names{"top", "z", "a"}));
    EXPECT_EQ(after("top/z"), "!z -a +z +a");
    world->node("n1").start<Branch>("top/m");
    EXPECT_EQ(watch(), "-a +m +a");
  }
}

TEST_P(TreeRows, AChildThatFailsDuringTheRestartOfItsGroupIsTriedAgain) {
  plant({.strategy = Strategy::one_for_all});
  plot.failing_starts["m"] = 1;
  const std::string log = after("top/z");
  EXPECT_TRUE(log.starts_with("!z -a -m +z !m") && log.ends_with("-z +z +m +a")) << log;
}

TEST_P(TreeRows, OneBadCallerDoesNotTakeAGroupDown) {
  plant({.strategy = Strategy::one_for_all});
  for (int i = 0; i < 10; ++i) {
    tell("top/m", Snap{});
    world->run_for(2s);
    const auto sibling = world->node("n2").find<Branch::Protocol>("top/a");
    EXPECT_TRUE(world->finish(sibling.ask(Rustle{}, 100ms)).ok()) << i;
  }
}

// Listed: released programs count on children that outlive their supervisor's restart.
TEST_P(TreeRows, ByDefaultASupervisorRestartsAlone) {
  plant({.strategy = Strategy::one_for_all});
  EXPECT_EQ(after("top"), "!top +top");
}

TEST_P(TreeRows, ASubtreeStopsInReverseAndStartsInOrder) {
  for (const Strategy strategy : {Strategy::one_for_one, Strategy::one_for_all}) {
    EXPECT_EQ(plant_three_levels(strategy), whole_start);
    for (int i = 0; i < 2; ++i) {
      EXPECT_EQ(after("top"), std::string{"!top -a1 -a -m1 -m2 -m -z "} + whole_start);
    }
    EXPECT_EQ(after("top/m/m2"), "!m2 +m2");
    world->node("n1").stop("top");
    EXPECT_EQ(watch(), "-a1 -a -m1 -m2 -m -z -top");
    world->node("n1").start<Trunk>("top");
    EXPECT_EQ(watch(), whole_start);
  }
}

TEST_P(TreeRows, AGroupRestartsTheSubtreesOfItsMembers) {
  plant_three_levels(Strategy::rest_for_one);
  EXPECT_EQ(after("top/m"), "!m -a1 -a -m1 -m2 +m +m2 +m1 +a +a1");
  plant({.strategy = Strategy::rest_for_one}, {.restarts_subtree = true});
  EXPECT_EQ(after("top/z"), "!z -a -m1 -m2 -m +z +m +m2 +m1 +a") << "only m has the option";
}

TEST_P(TreeRows, AnEscalationRestartsTheSubtree) {
  plant_three_levels(Strategy::one_for_one);
  plot.failing_starts["m2"] = 3;
  EXPECT_EQ(after("top/m/m2"), "!m2 !m2 !m2 !m2 -m1 +m +m2 +m1");
}

TEST_P(TreeRows, ASupervisorThatIsGivenUpTakesItsSubtreeAlong) {
  plant_three_levels(Strategy::one_for_one, {.restart = {.restarts_max = 0}});
  after("top/m");
  EXPECT_EQ(plot.running, (Names{"top", "z", "a", "a1"}));
  EXPECT_EQ(after("top"), std::string{"!top -a1 -a -z "} + whole_start);
}

TEST_P(TreeRows, ASubtreeWaitsForEachStart) {
  plot.failing_starts["z"] = 2;
  EXPECT_EQ(plant({.restarts_subtree = true}), "+top !z !z +z +m +a");
}

TEST_P(TreeRows, ASubtreeRestartsWhenItsSupervisorLosesItsNode) {
  plant_three_levels(Strategy::one_for_one);
  world->start("spare");
  world->run_for(1s);
  world->crash("n1");
  plot.log.clear();
  const std::string stops = GetParam() == Children::on_other_nodes ? "-a1 -a -m1 -m2 -m -z " : "";
  EXPECT_EQ(watch(7s), stops + whole_start);
}

TEST_P(TreeRows, AMoveOfASupervisorIsNoRestart) {
  plant_three_levels(Strategy::one_for_all);
  world->start("spare");
  world->run_for(1s);
  world->leave("n1");
  EXPECT_EQ(std::ranges::count(watch(), '+'), GetParam() == Children::on_other_nodes ? 1 : 7);
  EXPECT_EQ(after("top"), std::string{"!top -a1 -a -m1 -m2 -m -z "} + whole_start);
}

TEST_P(TreeRows, ASubtreeRestartsWithoutAChildThatHangs) {
  // Its node hears of its end only later, as with a handler that blocks.
  const auto let_go = std::make_shared<std::function<void()>>();
  SpawnOptions hanging{.stop_timeout = 3s};
  hanging.on_exit = [let_go](actors::ExitReason, std::function<void()> proceed) {
    *let_go = std::move(proceed);
  };
  plant({.restarts_subtree = true}, hanging);
  EXPECT_EQ(after("top"), "!top -a -m");
  EXPECT_EQ(watch(), "-z +top +z +a");
  std::exchange(*let_go, nullptr)();
  EXPECT_EQ(watch(), "+m");
}

struct Leaf : actors::Actor {
  using Protocol = actors::Protocol<>;
};
struct Twig : Leaf {
  explicit Twig(std::string* error) : error_(error) {}
  void on_start() override {
    const auto child = spawn<Leaf>({});
    *error_ = child.ok() ? "none" : child.error().context;
  }
  std::string* error_;
};

TEST(SpawnedChildren, AreRefusedWhereAnOptionWouldNotHold) {
  std::string error;
  World world{seed(1), {.seeds = {"n1"}, .demo = false}};
  world.prepare = [&error](node::Node& node) {
    node.host<Twig>("group", {.strategy = Strategy::one_for_all}, &error);
  };
  ASSERT_TRUE(world.start_all());
  node::Node& node = world.node("n1");
  node.start<Twig>("group");
  world.run_for(1s);
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "the strategy of 'group' would not cover", error);
  for (const SpawnOptions& options :
       {SpawnOptions{.strategy = Strategy::rest_for_one}, SpawnOptions{.restarts_subtree = true},
        SpawnOptions{.name = "room", .fails_over = true},
        SpawnOptions{.restart = {.restart = Restart::temporary}, .workers = 2}}) {
    EXPECT_EQ(node.spawn<Leaf>(options).error().code, base::Errc::invalid_argument);
    EXPECT_EQ(node.system().spawn<Leaf>(options).error().code, base::Errc::invalid_argument);
  }
}

INSTANTIATE_TEST_SUITE_P(Places, TreeRows,
                         testing::Values(Children::on_the_same_node, Children::on_other_nodes));

}  // namespace
}  // namespace troupe::harness::trees
