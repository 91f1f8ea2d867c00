// Actors of a pattern sleep when they are idle, and move when nodes come and go.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster-tests/harness/fixture.hpp"
#include "node/control/control_actor.hpp"
#include "registry/slots.hpp"

namespace troupe::harness {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct Deposit {
  using Reply = std::int64_t;
  std::int64_t cents = 0;
  TROUPE_MESSAGE(Deposit, cents)
};
struct Work {
  using Reply = std::int64_t;
  std::int64_t ms = 0;
  TROUPE_MESSAGE(Work, ms)
};
/// Starts a timer that never fires.
struct Wind {
  TROUPE_MESSAGE(Wind)
};

class Account : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Deposit, Work, Wind>;
  explicit Account(std::map<std::string, int>& lives) : lives_(lives) {}
  void on_start() override { ++lives_[name()]; }
  std::int64_t on(const Deposit& m) { return cents_ += m.cents; }
  actors::Task<std::int64_t> on(Work m) {
    co_await delay(milliseconds{m.ms});
    co_return cents_;
  }
  void on(const Wind&) { after(std::chrono::hours{1000}, Wind{}); }

 private:
  std::map<std::string, int>& lives_;
  std::int64_t cents_ = 0;
  TROUPE_STATE(cents_)
};

/// Has nothing to remember.
class Greeter : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Deposit>;
  std::int64_t on(const Deposit& m) { return m.cents; }
  TROUPE_STATE()
};

class Rebalancing : public WorldTest {
 protected:
  using Load = std::map<std::string, int>;

  void SetUp() override {
    world.prepare = [this, before = world.prepare](node::Node& node) {
      before(node);
      node.host<Account>("account/*", {.idle = idle_}, std::ref(lives_));
      node.host<Account>("bank", {}, std::ref(lives_));
      node.host<Greeter>("greeter/*", {.idle = idle_});
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
  }

  std::int64_t deposit(const std::string& at, int number, std::int64_t cents) {
    const auto account = world.node(at).find<Account>("account", number);
    const auto balance = world.finish(account.ask(Deposit{cents}));
    EXPECT_TRUE(balance.ok()) << balance.error().text();
    return balance.value_or(-1);
  }
  /// Starts actors in nearly all slots.
  void fill() {
    for (int i = 0; i < 800; ++i) {
      EXPECT_EQ(world.node("n1").find<Account>("account", i).tell(Deposit{1}),
                base::Outcome::accepted);
    }
    ASSERT_TRUE(world.run_until([&] { return lives_.size() >= 800; }, seconds{10}));
  }
  std::map<std::string, std::string> holders() {
    std::map<std::string, std::string> holders;
    for (const registry::Record& record : world.node("n1").core().cluster().names()) {
      if (registry::is_slot(record.name)) {
        holders[record.name] = record.holder.name;
      }
    }
    return holders;
  }
  Load loads() {
    Load loads;
    for (const auto& [slot, holder] : holders()) {
      ++loads[holder];
    }
    return loads;
  }
  bool is_settled() {
    return std::ranges::all_of(world.running(), [&](const std::string& name) {
      return world.node(name).core().cluster().misplaced(world.now(), true).empty();
    });
  }

  base::Duration idle_ = std::chrono::hours{1};
  std::map<std::string, int> lives_;
};

TEST_F(Rebalancing, GivesANewNodeItsShare) {
  fill();
  const auto before = holders();
  world.start("n4");
  world.run_for(seconds{9});
  EXPECT_EQ(loads()["n4"], 0) << "moved before the view was quiet";
  std::vector<std::shared_ptr<Asked<std::int64_t>>> asks;
  for (int i = 0; !is_settled() && i < 20'000; ++i) {
    const auto from = "n" + std::to_string(1 + i % 4);
    asks.push_back(
        world.follow(world.node(from).find<Account>("account", i % 100).ask(Deposit{1})));
    world.run_for(milliseconds{1});
  }
  ASSERT_TRUE(is_settled());
  std::size_t moved = 0;
  for (const auto& [slot, holder] : holders()) {
    moved += before.at(slot) != holder ? 1 : 0;
  }
  EXPECT_LE(static_cast<double>(moved), 0.28 * static_cast<double>(registry::slots_of_a_pattern));
  EXPECT_GE(loads()["n4"], 55);
  ASSERT_TRUE(world.run_until(
      [&] { return std::ranges::all_of(asks, [](const auto& each) { return each->is_over(); }); },
      seconds{10}));
  std::int64_t sum = 0;
  for (int i = 0; i < 100; ++i) {
    sum += deposit("n1", i, 0);
  }
  EXPECT_EQ(sum, 100 + static_cast<std::int64_t>(asks.size()));
  for (const auto& each : asks) {
    EXPECT_TRUE(each->result->ok()) << each->result->error().text();
  }
}

TEST_F(Rebalancing, KeepsTheLoadEvenAfterARollingRestart) {
  fill();
  for (const char* name : {"n3", "n2", "n1"}) {
    world.leave(name);
    ASSERT_TRUE(world.run_until([&] { return !world.is_running(name); }, seconds{30}));
    world.start(name);
    world.run_for(seconds{5});
  }
  ASSERT_TRUE(world.run_until([&] { return is_settled(); }, seconds{60}));
  world.run_for(seconds{1});  // the last batch is on its way
  for (const auto& [node, load] : loads()) {
    EXPECT_LE(load, 256 / 3 + 1) << node;
  }
}

TEST_F(Rebalancing, LeavesAnActorWithATimerWhereItIs) {
  world.start("n4");
  ASSERT_TRUE(world.run_until([&] { return world.has_converged(); }, seconds{5}));
  fill();
  world.crash("n4");
  ASSERT_TRUE(world.run_until([&] { return !loads().contains("n4"); }, seconds{10}));
  for (int i = 0; i < 800; ++i) {
    EXPECT_EQ(world.node("n1").find<Account>("account", i).tell(Wind{}), base::Outcome::accepted);
  }
  world.run_for(seconds{1});
  world.start("n4");
  world.run_for(seconds{60});
  EXPECT_LE(loads()["n4"], 2) << "only slots without an actor";
  for (const auto& [name, lives] : lives_) {
    EXPECT_LE(lives, 2) << name;
  }
}

TEST_F(Rebalancing, GivesACordonedNodeNothing) {
  fill();
  const auto before = holders();
  const actors::ActorRef<node::ControlActor> control{world.node("n1").control()};
  ASSERT_TRUE(world.finish(control.ask<node::control::Cordon>("n2", true)).ok());
  world.start("n4");
  ASSERT_TRUE(world.run_until([&] { return world.has_converged(); }, seconds{5}));
  ASSERT_TRUE(world.finish(control.ask<node::control::Cordon>("n4", true)).ok());
  world.run_for(seconds{20});
  EXPECT_FALSE(loads().contains("n4"));
  world.crash("n3");
  ASSERT_TRUE(world.run_until([&] { return !loads().contains("n3"); }, seconds{10}));
  for (const auto& [slot, holder] : holders()) {
    EXPECT_EQ(holder == "n2", before.at(slot) == "n2") << slot;
  }
  ASSERT_TRUE(world.finish(control.ask<node::control::Cordon>("n4", false)).ok());
  EXPECT_TRUE(world.run_until([&] { return loads()["n4"] > 50; }, seconds{30}));
}

TEST_F(Rebalancing, TellsWhatWouldMove) {
  fill();
  world.start("n4");
  ASSERT_TRUE(world.run_until([&] { return world.has_converged(); }, seconds{5}));
  EXPECT_EQ(world.node("n2").find<Account>("account", 0).tell(Wind{}), base::Outcome::accepted);
  world.run_for(seconds{2});
  const actors::ActorRef<node::ControlActor> control{world.node("n1").control()};
  const auto ask = [&](bool is_dry_run) {
    std::uint32_t slots = 0;
    const auto plan = world.finish(control.ask<node::control::Rebalance>(is_dry_run));
    for (const node::control::MoveRow& row : plan.value().moves) {
      slots += row.to == "n4" && row.names == "account/*" ? row.slots + row.stay : 0;
    }
    return slots;
  };
  const std::uint32_t slots = ask(true);
  EXPECT_GT(slots, 50U);
  EXPECT_EQ(ask(false), slots);
  ASSERT_TRUE(
      world.run_until([&] { return loads()["n4"] >= static_cast<int>(slots) - 1; }, seconds{5}));
}

TEST_F(Rebalancing, MovesASingleNameToo) {
  world.crash("n2");
  world.crash("n3");
  ASSERT_EQ(world.finish(world.node("n1").find<Account>("bank").ask(Deposit{5})).value(), 5);
  world.start("n2");
  world.start("n3");
  world.run_for(seconds{30});
  EXPECT_TRUE(is_settled());
  EXPECT_EQ(world.finish(world.node("n2").find<Account>("bank").ask(Deposit{5})).value(), 10);
  EXPECT_EQ(lives_["bank"], 2);
}

TEST_F(Rebalancing, StartsAgainWhatAlwaysRunsIfAMoveIsGivenUp) {
  std::map<std::string, int> first;  // by slot
  std::set<std::string> always;
  for (int i = 0; i < 400; ++i) {
    const std::string name = "account/" + std::to_string(i);
    const auto [at, is_first] = first.emplace(registry::slot_of(name, "account/*"), i);
    if (is_first) {
      world.node("n1").start<Account>("account", i);
      always.insert(name);
    } else {
      const auto busy = world.node("n1").find<Account>("account", i);
      (void)world.follow(busy.ask(Work{60'000}, std::chrono::hours{1}));
    }
  }
  world.start("n4");
  world.run_for(seconds{30});
  // Each second another slot tries to move for half a second.
  for (int i = 0; i < 4; ++i) {
    for (const std::string& node : world.running()) {
      for (const node::control::NameRow& row :
           world.node(node).core().hosting().list_actors({}).names) {
        always.erase(row.name);
      }
    }
    world.run_for(milliseconds{250});
  }
  EXPECT_TRUE(always.empty()) << *always.begin() << " does not run";
  EXPECT_GT(lives_.at("account/0"), 0);
}

class Sleeping : public Rebalancing {
 protected:
  Sleeping() { idle_ = seconds{5}; }
};

TEST_F(Sleeping, EndsIdleActorsUntilTheirNextMessage) {
  fill();
  const auto awake = [&] {
    std::uint32_t count = 0;
    for (const std::string& name : world.running()) {
      count += world.node(name).system().actor_count();
    }
    return count;
  };
  ASSERT_GT(awake(), 800U);
  world.run_for(seconds{6});
  EXPECT_LT(awake(), 100U);
  EXPECT_EQ(deposit("n2", 7, 1), 2);
  EXPECT_EQ(lives_["account/7"], 2);
  ASSERT_TRUE(world.finish(world.node("n1").find<Greeter>("greeter", 1).ask(Deposit{3})).ok());
  EXPECT_LT(awake(), 100U);
}

TEST_F(Sleeping, KeepsThoseAwakeThatHaveAnythingOpen) {
  deposit("n1", 1, 1);
  ASSERT_EQ(world.node("n1").find<Account>("account", 1).tell(Wind{}), base::Outcome::accepted);
  world.node("n1").start<Account>("account", 2);
  for (int i = 0; i < 10; ++i) {
    deposit("n1", 3, 1);
    world.run_for(seconds{3});
  }
  EXPECT_EQ(lives_, (Load{{"account/1", 1}, {"account/2", 1}, {"account/3", 1}}));
}

}  // namespace
}  // namespace troupe::harness
