// New nodes get their shares: of children, beside a crash loop, and of pinned actors on request.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster-tests/harness/fixture.hpp"
#include "node/control/control_actor.hpp"
#include "registry/slots.hpp"

namespace troupe::harness {
namespace {

using namespace std::chrono_literals;

constexpr int app_children = 12;

struct Locate {
  using Reply = std::string;
  TROUPE_MESSAGE(Locate)
};

class Service : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Locate>;
  void on_start() override {
    for (int i = 0; name() == "app" && i < app_children; ++i) {
      start<Service>("app", i);
    }
  }
  std::string on(Locate /*unused*/) { return system().node().name; }
  TROUPE_STATE()
};

/// Passes a number to the child, which takes 20 ms to note it.
struct Note {
  std::int64_t number = 0;
  TROUPE_MESSAGE(Note, number)
};
struct Linger {
  using Reply = std::string;
  std::int64_t ms = 0;
  TROUPE_MESSAGE(Linger, ms)
};

struct Minutes {
  std::map<std::string, std::string> nodes;  ///< where each Chair has started last
  std::map<std::string, std::vector<std::int64_t>> notes;
};

class Scribe : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Note>;
  explicit Scribe(std::vector<std::int64_t>& notes) : notes_(notes) {}
  actors::Task<void> on(Note m) {
    co_await delay(20ms);
    notes_.push_back(m.number);
  }

 private:
  std::vector<std::int64_t>& notes_;
};

/// Pinned by its child.
class Chair : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Note, Linger>;
  explicit Chair(Minutes& minutes) : minutes_(minutes) {}
  void on_start() override {
    minutes_.nodes[name()] = system().node().name;
    scribe_ = spawn<Scribe>({}, std::ref(minutes_.notes[name()])).value();
  }
  void on(const Note& m) { EXPECT_EQ(scribe_.tell(m), base::Outcome::accepted); }
  actors::Task<std::string> on(Linger m) {
    co_await delay(std::chrono::milliseconds{m.ms});
    co_return system().node().name;
  }

 private:
  Minutes& minutes_;
  actors::ActorRef<Scribe> scribe_;
  TROUPE_STATE()
};

class Shares : public WorldTest {
 protected:
  Shares() : WorldTest({.seeds = {"n1"}, .demo = false}) {}
  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      if (node.id().name == "idle") {
        return;
      }
      node.host<Chair>("chair/*", {}, std::ref(minutes));
      node.host<Service>("app");
      node.host<Service>("service/*");
      for (int i = 0; i < app_children; ++i) {
        node.host<Service>("app/" + std::to_string(i));
      }
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
  }

  /// How many of these names each node has.
  std::map<std::string, int> count(const std::string& prefix, int names) {
    std::map<std::string, int> by_node;
    for (int i = 0; i < names; ++i) {
      const auto service = world.node("n1").find<Service>(prefix, i);
      ++by_node[world.finish(service.ask(Locate{}, 20s)).value_or("none")];
    }
    return by_node;
  }
  void add_three_nodes() {
    for (const char* name : {"n2", "n3", "n4"}) {
      world.start(name);
    }
  }
  void crash_each_8_s(const std::string& node, int times) {
    for (int i = 0; i < times; ++i) {
      world.start(node);
      world.run_for(6s);
      world.crash(node);
      world.run_for(2s);
    }
  }
  std::map<std::string, std::uint64_t> epochs() {
    std::map<std::string, std::uint64_t> all;
    for (const registry::Record& record : world.node("n1").core().cluster().names()) {
      if (!registry::is_tree(record.name)) {
        all[record.name] = record.epoch;
      }
    }
    return all;
  }

  Minutes minutes;
};

TEST_F(Shares, IncludeChildrenWithExactNames) {
  world.node("n1").start<Service>("app");
  world.run_for(1s);
  ASSERT_EQ(count("app", app_children)["n1"], app_children);
  add_three_nodes();
  world.run_for(15s);
  auto children = count("app", app_children);
  EXPECT_LE(children["n1"], app_children / 2);
  EXPECT_EQ(children["none"], 0);
  const auto before = epochs();
  world.run_for(30s);
  EXPECT_EQ(epochs(), before) << "they move only once";
}

TEST_F(Shares, IncludeChildrenThatAnEarlierReleaseHasPlaced) {
  for (int i = 0; i < app_children; ++i) {
    const std::string name = "app/" + std::to_string(i);
    ASSERT_TRUE(world.start_actor("n1", name, {.name = name, .placement = "any"}).ok());
  }
  world.node("n1").start<Service>("app");
  world.run_for(1s);
  add_three_nodes();
  world.run_for(15s);
  EXPECT_LE(count("app", app_children)["n1"], app_children / 2);
}

TEST_F(Shares, ComeAfterAMinuteBesideACrashLoop) {
  ASSERT_EQ(count("service", 100)["n1"], 100);
  world.run_for(11s);
  add_three_nodes();
  crash_each_8_s("idle", 7);
  EXPECT_EQ(count("service", 100)["n1"], 100) << "it may be a scale-up that goes on";
  crash_each_8_s("idle", 2);
  EXPECT_LE(count("service", 100)["n1"], 40);
}

TEST_F(Shares, StayPutWhileAHostIsInACrashLoop) {
  ASSERT_EQ(count("service", 300)["n1"], 300);
  add_three_nodes();
  crash_each_8_s("n5", 9);
  const auto before = epochs();
  crash_each_8_s("n5", 4);
  EXPECT_EQ(epochs(), before);
  auto services = count("service", 300);
  EXPECT_LE(services["n1"], 100);
  EXPECT_EQ(services["none"], 0);
}

/// n1 has all chairs, and n2 has joined a while ago.
class PinnedShares : public Shares {
 protected:
  static constexpr int chairs = 20;

  void SetUp() override {
    Shares::SetUp();
    note_all(0);
    world.run_for(1s);
    world.start("n2");
    world.run_for(12s);
    ASSERT_EQ(chairs_on("n1"), chairs);
  }
  actors::ActorRef<Chair> chair(int i) { return world.node("n1").find<Chair>("chair", i); }
  void note_all(std::int64_t number) {
    for (int i = 0; i < chairs; ++i) {
      EXPECT_EQ(chair(i).tell(Note{number}), base::Outcome::accepted);
    }
  }
  int chairs_on(const std::string& node) {
    return static_cast<int>(std::ranges::count_if(
        minutes.nodes, [&node](const auto& each) { return each.second == node; }));
  }
  node::control::RebalanceReply rebalance(bool is_dry_run = false) {
    const actors::ActorRef<node::ControlActor> control{world.node("n2").control()};
    const node::control::Rebalance request{.is_dry_run = is_dry_run, .moves_pinned = true};
    return world.finish(control.ask(request)).value();
  }
};

TEST_F(PinnedShares, MoveOnRequestAndStartAtOnce) {
  const node::control::RebalanceReply plan = rebalance(true);
  EXPECT_TRUE(plan.moves_pinned);
  ASSERT_EQ(plan.moves.size(), 1U);
  EXPECT_EQ(plan.moves[0].stay, 0U);
  EXPECT_TRUE(plan.moves[0].why.ends_with("has children")) << plan.moves[0].why;
  world.run_for(2s);
  EXPECT_EQ(chairs_on("n2"), 0);
  (void)rebalance();
  world.run_for(1s);
  EXPECT_EQ(chairs_on("n2"), static_cast<int>(plan.moves[0].actors));
  EXPECT_TRUE(rebalance(true).moves.empty());
  world.start("n3");
  world.run_for(30s);
  EXPECT_EQ(chairs_on("n3"), 0) << "the order holds only once";
}

TEST_F(PinnedShares, LoseNoMessageOfTheirChildren) {
  std::vector<std::int64_t> sent{0};
  while (sent.size() < 100) {
    sent.push_back(sent.back() + 1);
    note_all(sent.back());
    world.run_for(10ms);
    if (sent.size() == 30) {
      (void)rebalance();
    }
  }
  world.run_for(5s);
  EXPECT_GT(chairs_on("n2"), 0);
  for (const auto& [name, notes] : minutes.notes) {
    EXPECT_EQ(notes, sent) << name;
  }
  world.check_ledgers();
}

TEST_F(PinnedShares, WaitForOpenHandlersForFiveSeconds) {
  std::vector<std::shared_ptr<Asked<std::string>>> asks;
  asks.reserve(chairs);
  for (int i = 0; i < chairs; ++i) {
    asks.push_back(world.follow(chair(i).ask(Linger{i % 2 == 0 ? 4'000 : 9'000}, 1min)));
  }
  (void)rebalance();
  note_all(1);
  world.run_for(10s);
  EXPECT_TRUE(rebalance(true).moves.empty());
  for (int i = 0; i < chairs; ++i) {
    const std::string name = "chair/" + std::to_string(i);
    const bool is_cut_off = i % 2 == 1 && minutes.nodes[name] == "n2";
    const auto& result = asks[static_cast<std::size_t>(i)]->result;
    EXPECT_TRUE(result && result->ok() != is_cut_off) << name;
    EXPECT_EQ(minutes.notes[name].size(), 2U) << name;
  }
}

TEST_F(PinnedShares, SurviveADrainOfTheirNodeMeanwhile) {
  std::vector<std::shared_ptr<Asked<std::string>>> asks;
  asks.reserve(chairs);
  for (int i = 0; i < chairs; ++i) {
    asks.push_back(world.follow(chair(i).ask(Linger{2'000}, 1min)));
  }
  (void)rebalance();
  world.run_for(500ms);
  world.leave("n1");
  ASSERT_TRUE(world.run_until([this] { return !world.is_running("n1"); }, 10s));
  world.run_for(1s);
  EXPECT_EQ(chairs_on("n2"), chairs);
  for (const auto& asked : asks) {
    const auto& result = asked->result;
    EXPECT_TRUE(result && result->ok());
  }
}

}  // namespace
}  // namespace troupe::harness
