// Actors whose state outlives their nodes.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster-tests/harness/fixture.hpp"
#include "node/control/control_actor.hpp"

namespace troupe::harness {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
namespace control = node::control;

struct Next {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(Next)
};

/// Gives each number once.
class Tickets : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Next>;
  std::int64_t on(const Next&) { return ++last_; }

 private:
  std::int64_t last_ = 0;
  TROUPE_STATE(last_)
};

class StoredState : public WorldTest {
 protected:
  void SetUp() override {
    world.prepare = [before = world.prepare](node::Node& node) {
      before(node);
      node.host<Tickets>("tickets");
      node.host<Tickets>("booth");
      node.host<Tickets>("stall/*");
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
    const auto started =
        world.start_actor("n1", "tickets", {.name = "tickets", .placement = "any"});
    ASSERT_TRUE(started.ok()) << started.error().text();
    holder_ = started->node;
  }

  actors::Ask<std::int64_t> ask(const std::string& from) {
    return world.node(from).find<Tickets>("tickets").ask(Next{}, seconds{20});
  }
  /// Whether all nodes soon know a holder on another node.
  bool move_from(const std::string& node) {
    return world.run_until(
        [&] {
          return std::ranges::all_of(world.running(), [&](const std::string& at) {
            const registry::Record* record = world.find(at, "tickets");
            return record != nullptr && record->holder.name != node;
          });
        },
        seconds{5});
  }
  std::string other_than(const std::string& name) { return name == "n1" ? "n2" : "n1"; }
  control::WhyReply why(const std::string& at, const std::string& name = "tickets") {
    const actors::ActorRef<node::ControlActor> service{world.node(at).control()};
    return world.finish(service.ask(control::Why{.name = name})).value_or({});
  }

  std::string holder_;  ///< at the beginning
};

TEST_F(StoredState, OutlivesItsNode) {
  const std::string other = other_than(holder_);
  EXPECT_EQ(world.finish(ask(other)).value(), 1);
  EXPECT_EQ(world.finish(ask(holder_)).value(), 2);
  world.crash(holder_);
  ASSERT_TRUE(move_from(holder_));
  EXPECT_EQ(world.finish(ask(other)).value(), 3);
}

TEST_F(StoredState, OutlivesAllNodes) {
  EXPECT_EQ(world.finish(ask("n1")).value(), 1);
  std::map<std::string, std::uint32_t> lost;
  for (const std::string& name : world.running()) {
    world.node(name).leave([&lost, name](const auto& reply) { lost[name] = reply.lost; });
    world.leave(name);
  }
  ASSERT_TRUE(world.run_until([&] { return world.running().empty(); }, seconds{30}));
  EXPECT_EQ(lost, (std::map<std::string, std::uint32_t>{{"n1", 0}, {"n2", 0}, {"n3", 0}}));
  ASSERT_TRUE(world.start_all()) << world.differences();
  ASSERT_TRUE(move_from("")) << "the name is back";
  EXPECT_EQ(world.finish(ask("n1")).value(), 2);
}

TEST_F(StoredState, RepliesWaitWhileItsStoreIsAway) {
  const std::string other = other_than(holder_);
  world.states().is_away = true;
  const auto asked = world.follow(ask(other));
  ASSERT_TRUE(world.run_until([&] { return why(other).state == "unsaved"; }, seconds{5}));
  EXPECT_TRUE(why(other).verdict.starts_with("its state cannot be stored since "));
  world.run_for(seconds{3});
  EXPECT_FALSE(asked->is_over());
  world.states().is_away = false;
  ASSERT_TRUE(world.run_until([&] { return asked->is_over(); }, seconds{5}));
  EXPECT_EQ(asked->result->value(), 1);
}

TEST_F(StoredState, ATellWaitsThroughAnOutageThatOnlyTheLastHolderNotices) {
  const std::string other = other_than(holder_);
  EXPECT_EQ(world.finish(ask(other)).value(), 1);
  world.crash(other);
  world.run_for(seconds{5});
  world.states().is_away = true;
  const auto tell = [this](const std::string& from) {
    return world.node(from).find<Tickets>("tickets").tell(Next{});
  };
  EXPECT_EQ(tell(holder_), base::Outcome::accepted);
  world.run_for(milliseconds{100});
  const actors::ActorRef<node::ControlActor> service{world.node(holder_).control()};
  const auto stopping = world.follow(service.ask(control::Stop{.name = "tickets"}, seconds{60}));
  world.start(other);  // it has no store of states yet, so none fails
  world.run_for(seconds{2});
  EXPECT_EQ(tell(other), base::Outcome::accepted);
  world.run_for(seconds{25});
  world.states().is_away = false;
  world.run_for(seconds{15});
  EXPECT_EQ(world.finish(ask(other)).value(), 4);
}

TEST_F(StoredState, NodesHostItsActorsOnceTheStoreCanBeOpened) {
  for (const std::string& name : world.running()) {
    world.crash(name);
  }
  world.states().is_away = true;
  ASSERT_TRUE(world.start_all()) << world.differences();
  const std::vector<std::string> names{"booth", "stall/1", "stall/2", "stall/3", "stall/4"};
  for (const std::string& name : names) {
    world.node("n1").start<Tickets>(name);
  }
  world.run_for(seconds{5});
  world.states().is_away = false;
  for (const std::string& name : names) {
    EXPECT_TRUE(world.run_until([&] { return why("n1", name).state == "idle"; }, seconds{25}))
        << name << " is " << why("n1", name).state;
  }
}

TEST_F(StoredState, ActorsPauseWhileTheStoreOfNamesIsAway) {
  world.names().down_until = world.now() + seconds{8};
  ASSERT_TRUE(world.run_until([&] { return why(holder_).state == "paused"; }, seconds{5}));
  EXPECT_NE(why(holder_).verdict.find("because the store of names does not answer"),
            std::string::npos);
  ASSERT_TRUE(world.run_until(
      [&] { return world.node(holder_).health().reason == why(holder_).verdict; }, seconds{1}));
  const auto asked = world.follow(ask(other_than(holder_)));
  world.run_for(seconds{2});
  EXPECT_FALSE(asked->is_over());
  ASSERT_TRUE(world.run_until([&] { return asked->is_over(); }, seconds{8}));
  EXPECT_EQ(asked->result->value(), 1);
  EXPECT_EQ(world.find("n1", "tickets")->holder, world.node(holder_).id());
}

/// Kills and freezes the holder under load. Each number is given once; a number is left out only
/// for an ask that may have run.
TEST_F(StoredState, KeepsItsBooksThroughCrashesAndFreezes) {
  std::vector<std::shared_ptr<Asked<std::int64_t>>> asks;
  for (int round = 0; round < 12; ++round) {
    for (int i = 0; i < 20; ++i) {
      asks.push_back(world.follow(ask("n1")));
      world.run_for(milliseconds{world.random().below(30)});
    }
    const registry::Record* record = world.find("n1", "tickets");
    if (record == nullptr || record->holder.name == "n1" ||
        !world.is_running(record->holder.name)) {
      continue;  // n1 asks
    }
    const std::string victim = record->holder.name;
    world.states().losing_answers = 0.1;
    if (round % 2 == 0) {
      world.crash(victim);
      world.run_for(milliseconds{world.random().below(500)});
      world.start(victim);
    } else {
      world.freeze(victim);
      world.run_for(milliseconds{world.random().below(6000)});
      world.thaw(victim);
    }
  }
  ASSERT_TRUE(world.run_until(
      [&] { return std::ranges::all_of(asks, [](const auto& each) { return each->is_over(); }); },
      seconds{60}));
  std::map<std::int64_t, int> given;
  std::int64_t unsure = 0;
  const auto note = [&](const std::optional<actors::AskResult<std::int64_t>>& result) {
    if (result && result->ok()) {
      EXPECT_EQ(++given[result->value()], 1) << result->value() << " was given twice";
    } else if (!result || result->error().kind == actors::AskError::Kind::may_have_run) {
      ++unsure;
    }
    return result && result->ok();
  };
  for (const auto& each : asks) {
    note(each->result);
  }
  while (!note(world.finish(ask("n1")))) {
  }
  const std::int64_t last = given.rbegin()->first;
  const auto replies = static_cast<std::int64_t>(given.size());
  EXPECT_LE(last, replies + unsure);
  EXPECT_GT(given.size(), 100U);
}

struct EndVisit {
  TROUPE_MESSAGE(EndVisit)
};

class Visit : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Next, EndVisit>;
  std::int64_t on(const Next&) { return ++last_; }
  void on(const EndVisit&) { stop(); }

 private:
  std::int64_t last_ = 0;
  TROUPE_STATE(last_)
};

/// Spawned actors never sleep, and only a sleep or their end can remove an empty row.
class ReleasedName : public WorldTest {
 protected:
  void SetUp() override {
    world.prepare = [](node::Node& node) { node.host<Visit>("visit"); };
    ASSERT_TRUE(world.start_all()) << world.differences();
  }

  template <class Message>
  bool order(Message message) {
    const actors::ActorRef<node::ControlActor> service{world.node("n1").control()};
    return world.finish(service.ask(std::move(message), seconds{5})).ok();
  }
  actors::ActorRef<Visit> visit() { return world.node("n1").find<Visit>("ada"); }
  void begin_visit(const std::string& at = "n2") {
    ASSERT_TRUE(order(control::Spawn{.kind = "visit", .name = "ada", .node = at}));
    world.run_for(milliseconds{200});
    ASSERT_TRUE(world.states().has_row("ada"));
  }
  bool loses_its_row() {
    return world.run_until([&] { return !world.states().has_row("ada"); }, seconds{5});
  }
  std::int64_t next() { return world.finish(visit().ask(Next{}, seconds{20})).value(); }
};

TEST_F(ReleasedName, LeavesNoRowIfItHasStoredNothing) {
  begin_visit();
  ASSERT_TRUE(order(control::Stop{.name = "ada"}));
  EXPECT_TRUE(loses_its_row());
  begin_visit();
  ASSERT_EQ(visit().tell(EndVisit{}), base::Outcome::accepted);
  EXPECT_TRUE(loses_its_row());
}

TEST_F(ReleasedName, KeepsWhatItOrAnEarlierActorHasStored) {
  begin_visit();
  EXPECT_EQ(next(), 1);
  ASSERT_TRUE(order(control::Stop{.name = "ada"}));
  begin_visit("n3");
  ASSERT_TRUE(order(control::Stop{.name = "ada"}));
  begin_visit();
  EXPECT_EQ(next(), 2);
}

TEST_F(ReleasedName, KeepsAStateThatItHasNotLoadedYet) {
  begin_visit();
  EXPECT_EQ(next(), 1);
  ASSERT_TRUE(order(control::Stop{.name = "ada"}));
  world.states().losing_answers = 1;  // the open takes effect, so a removal would too
  begin_visit("n3");
  ASSERT_TRUE(order(control::Stop{.name = "ada"}));
  world.states().losing_answers = 0;
  world.run_for(seconds{3});
  begin_visit();
  EXPECT_EQ(next(), 2);
}

TEST_F(ReleasedName, LosesNothingIfItsHostStartsItAgainBehindTheRemoval) {
  const auto hosted = world.node("n1").find<Visit>("visit");
  ASSERT_EQ(hosted.tell(EndVisit{}), base::Outcome::accepted);
  EXPECT_EQ(world.finish(hosted.ask(Next{}, seconds{20})).value(), 1);
  world.run_for(seconds{3});
  ASSERT_EQ(hosted.tell(EndVisit{}), base::Outcome::accepted);
  EXPECT_EQ(world.finish(hosted.ask(Next{}, seconds{20})).value(), 2);
}

TEST_F(ReleasedName, IsFreeAlthoughTheStoreIsAwayAndItsNextActorLosesNothing) {
  std::int64_t round = 0;
  for (const char* next_node : {"n2", "n3", "n2", "n3", "n3", "n3"}) {
    const std::string name = "guest" + std::to_string(++round);
    const auto guest = world.node("n1").find<Visit>(name);
    ASSERT_TRUE(order(control::Spawn{.kind = "visit", .name = name, .node = "n2"}));
    world.run_for(milliseconds{200});
    world.states().is_away = true;
    ASSERT_TRUE(order(control::Stop{.name = name}));
    ASSERT_TRUE(order(control::Spawn{.kind = "visit", .name = name, .node = next_node}));
    const auto asked = world.follow(guest.ask(Next{}, seconds{20}));
    world.run_for(round * milliseconds{100});
    world.states().is_away = false;
    ASSERT_TRUE(world.run_until([&] { return asked->is_over(); }, seconds{20}));
    EXPECT_EQ(asked->result->value(), 1);
    world.run_for(seconds{3});  // the removal has been tried again
    ASSERT_TRUE(order(control::Stop{.name = name}));
    ASSERT_TRUE(order(control::Spawn{.kind = "visit", .name = name, .node = "n1"}));
    EXPECT_EQ(world.finish(guest.ask(Next{}, seconds{20})).value(), 2);
  }
}

}  // namespace
}  // namespace troupe::harness
