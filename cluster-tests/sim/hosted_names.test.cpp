// Actors that exist as soon as somebody sends to their names.

#include <gtest/gtest.h>
#include <malloc.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster-tests/harness/fixture.hpp"
#include "cluster-tests/harness/seeds.hpp"
#include "node/control/control_actor.hpp"
#include "registry/slots.hpp"

namespace troupe::harness {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
namespace control = node::control;

struct Deposit {
  using Reply = std::int64_t;
  std::int64_t cents = 0;
  TROUPE_MESSAGE(Deposit, cents)
};
/// The actor's name, key and node.
struct Who {
  using Reply = std::vector<std::string>;
  TROUPE_MESSAGE(Who)
};
struct Pass {
  using Reply = std::int64_t;
  std::string to;
  std::int64_t cents = 0;
  TROUPE_MESSAGE(Pass, to, cents)
};
struct Audit {
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Audit)
};
struct EndItself {
  TROUPE_MESSAGE(EndItself)
};

/// The reply to a Deposit is the balance.
class Account : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Deposit, Who, Pass, EndItself, Audit>;
  explicit Account(std::map<std::string, int>& lives) : lives_(lives) {}
  void on_start() override { ++lives_[name()]; }
  std::int64_t on(const Deposit& m) { return cents_ += m.cents; }
  std::vector<std::string> on(const Who&) { return {name(), key(), system().node().name}; }
  actors::Task<std::int64_t> on(Pass m) {
    const auto passed = co_await find<Account>("account", m.to).ask<Deposit>(m.cents);
    co_return passed.value();
  }
  void on(const EndItself&) { stop(); }
  void on(const Audit&) { ++lives_["audit on " + system().node().name]; }

 private:
  std::map<std::string, int>& lives_;
  std::int64_t cents_ = 0;
  TROUPE_STATE(cents_)
};

class HostedNames : public WorldTest {
 protected:
  void SetUp() override {
    world.prepare = [this, before = world.prepare](node::Node& node) {
      before(node);
      if (node.id().name != "client") {
        node.host<Account>("account/*", {}, std::ref(lives_));
        node.host<Account>("bank", {}, std::ref(lives_));
      }
      if (node.id().name == "n4") {
        node.host<Account>("rare/*", {}, std::ref(lives_));
      }
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
  }

  actors::ActorRef<Account> account(const std::string& at, int number) {
    return world.node(at).find<Account>("account", number);
  }
  std::vector<std::string> who(const std::string& at, int number) {
    return world.finish(account(at, number).ask(Who{})).value_or({"", "", ""});
  }
  std::size_t slots() {
    const auto names = world.node("n1").core().cluster().names();
    return static_cast<std::size_t>(std::ranges::count_if(
        names, [](const registry::Record& record) { return registry::is_slot(record.name); }));
  }
  /// Whether a node knows that another one does not hold the name of a pattern any more.
  bool has_left(const std::string& at, const std::string& name, const std::string& node) {
    return world.node(at).core().hosting().status(name).value_or(node::control::NameRow{}).node !=
           node;
  }
  control::WhyReply why(const std::string& at, const std::string& name) {
    const actors::ActorRef<node::ControlActor> service{world.node(at).control()};
    return world.finish(service.ask(control::Why{.name = name})).value_or({});
  }

  std::map<std::string, int> lives_;
};

TEST_F(HostedNames, GetFromTheNextHolderWhatNeverLeftForADeadOne) {
  int number = 1;
  while (who("n1", number)[2] != "n2") {
    ++number;
  }
  world.freeze("n2");
  std::vector<std::shared_ptr<Asked<std::int64_t>>> asked;
  for (int i = 0; i < 30; ++i) {  // more than the network takes
    asked.push_back(world.follow(account("n1", number).ask(Deposit{1}, seconds{30})));
    world.run_for(milliseconds{2});
  }
  ASSERT_TRUE(world.run_until([&] { return asked.back()->is_over(); }, seconds{10}));
  EXPECT_EQ(asked.front()->result->error().kind, actors::AskError::Kind::may_have_run);
  EXPECT_TRUE(asked.back()->result->ok()) << asked.back()->result->error().text();
  EXPECT_NE(who("n1", number)[2], "n2");
}

TEST_F(HostedNames, RepeatAnAskThatNeverLeftForOneDeadHolderAndDiedWithTheNext) {
  world.start("client");
  ASSERT_TRUE(world.run_until([&] { return world.has_converged(); }, seconds{5}));
  int number = 1;
  while (who("client", number)[2] != "n2") {
    ++number;
  }
  world.freeze("n2");
  std::vector<std::shared_ptr<Asked<actors::ReplyOf<Audit>>>> asked;
  for (int i = 0; i < 30; ++i) {  // more than the network takes
    asked.push_back(world.follow(account("client", number).ask(Audit{}, seconds{30})));
    world.run_for(milliseconds{2});
  }
  ASSERT_TRUE(world.run_until([&] { return lives_["audit on n1"] + lives_["audit on n3"] > 0; },
                              seconds{10}));
  world.crash(lives_["audit on n1"] > 0 ? "n1" : "n3");
  for (const auto& ask : asked) {
    ASSERT_TRUE(world.run_until([&] { return ask->is_over(); }, seconds{31}));
    EXPECT_TRUE(ask->result->ok()) << ask->result->error().text();
  }
}

TEST_F(HostedNames, StartWithTheirFirstMessage) {
  const auto seen = who("n1", 7);
  EXPECT_EQ(seen[0], "account/7");
  EXPECT_EQ(seen[1], "7");
  for (const char* node : {"n2", "n3", "n1"}) {
    EXPECT_EQ(who(node, 7), seen) << "there is one account/7 in the cluster";
  }
  EXPECT_EQ(world.finish(world.node("n2").find<Account>("bank").ask(Deposit{1})).value(), 1);
  EXPECT_EQ(world.finish(world.node("n3").find<Account>("bank").ask(Deposit{1})).value(), 2);
  EXPECT_EQ(lives_, (std::map<std::string, int>{{"account/7", 1}, {"bank", 1}}));
  EXPECT_FALSE(world.finish(world.node("n1").find<Account>("accounts/7").ask(Who{})).ok());
}

/// Watches an account, and tells how it ended.
class Guard : public actors::Actor {
 public:
  using Protocol = actors::Protocol<>;
  Guard(actors::AnyRef watched, std::vector<std::string>& ends)
      : watched_(std::move(watched)), ends_(ends) {}
  void on_start() override { watch(watched_); }
  void on(const actors::Terminated& end) {
    EXPECT_EQ(end.actor, watched_);
    ends_.emplace_back(to_string(end.reason));
  }

 private:
  actors::AnyRef watched_;
  std::vector<std::string>& ends_;
};

TEST_F(HostedNames, AreWatchedFromEveryNode) {
  std::vector<std::string> ends;
  for (const char* node : {"n1", "n2", "n3"}) {
    (void)who(node, 7);
    ASSERT_TRUE(world.node(node)
                    .system()
                    .spawn<Guard>({}, actors::AnyRef{account(node, 7)}, std::ref(ends))
                    .ok());
  }
  world.run_for(milliseconds{10});
  EXPECT_TRUE(ends.empty());
  EXPECT_EQ(account("n2", 7).tell(EndItself{}), base::Outcome::accepted);
  world.run_for(milliseconds{10});
  EXPECT_EQ(ends, (std::vector<std::string>(3, "stopped")));
}

TEST_F(HostedNames, AreFoundByActors) {
  EXPECT_EQ(world.finish(account("n1", 1).ask<Pass>("2", 30)).value(), 30);
  EXPECT_EQ(world.finish(account("n2", 3).ask<Pass>("2", 30)).value(), 60);
}

TEST_F(HostedNames, NeedFewRecordsAndSpreadOverAllHosts) {
  world.start("client");
  ASSERT_TRUE(world.run_until([&] { return world.has_converged(); }, seconds{5}));
  constexpr int count = 3'000;
  for (int i = 0; i < count; ++i) {
    EXPECT_EQ(account("client", i).tell(Deposit{i}), base::Outcome::accepted);
  }
  ASSERT_TRUE(world.run_until([&] { return lives_.size() == count; }, seconds{5}));
  EXPECT_EQ(slots(), registry::slots_of_a_pattern);
  std::map<std::string, int> loads;
  for (const registry::Record& slot : world.node("n1").core().cluster().names()) {
    ++loads[slot.holder.name];
  }
  EXPECT_FALSE(loads.contains("client"));
  for (const char* node : {"n1", "n2", "n3"}) {
    EXPECT_LE(loads[node], 91) << node;
  }
}

TEST_F(HostedNames, GoOnElsewhereWithTheirState) {
  const std::string home = who("n1", 7)[2];
  const std::string other = home == "n1" ? "n2" : "n1";
  ASSERT_EQ(world.finish(account(other, 7).ask(Deposit{5})).value(), 5);
  world.crash(home);
  ASSERT_TRUE(world.run_until([&] { return has_left(other, "account/7", home); }, seconds{5}));
  EXPECT_EQ(world.finish(account(other, 7).ask(Deposit{5})).value(), 10);
}

TEST_F(HostedNames, StartAfterAMoveOnlyIfSomebodySendsToThem) {
  constexpr int count = 200;
  for (int i = 0; i < count; ++i) {
    EXPECT_EQ(account("n1", i).tell(Deposit{i}), base::Outcome::accepted);
  }
  ASSERT_TRUE(world.run_until([&] { return lives_.size() == count; }, seconds{5}));
  world.crash("n3");
  world.run_for(seconds{10});
  for (const auto& [name, lives] : lives_) {
    EXPECT_EQ(lives, 1) << name;
  }
}

TEST_F(HostedNames, MoveWhenTheirNodeLeaves) {
  std::set<int> there;
  for (int i = 0; i < 60; ++i) {
    if (who("n1", i)[2] == "n3") {
      there.insert(i);
    }
  }
  ASSERT_GT(there.size(), 5U);
  std::vector<std::shared_ptr<Asked<std::int64_t>>> asks;
  const auto ask_all = [&] {
    for (const int i : there) {
      asks.push_back(world.follow(account("n1", i).ask(Deposit{1}, seconds{20})));
    }
  };
  ask_all();
  world.leave("n3");
  while (world.is_running("n3")) {
    ask_all();
    world.run_for(milliseconds{5});
  }
  ask_all();
  ASSERT_TRUE(world.run_until(
      [&] { return std::ranges::all_of(asks, [](const auto& each) { return each->is_over(); }); },
      seconds{20}));
  for (const auto& each : asks) {
    EXPECT_TRUE(each->result->ok()) << each->result->error().text();
  }
  const auto sum = static_cast<std::int64_t>(asks.size() / there.size());
  for (const int i : there) {
    EXPECT_EQ(world.finish(account("n2", i).ask(Deposit{0})).value(), sum);
  }
}

TEST_F(HostedNames, BeginAgainAfterTheirEnd) {
  ASSERT_EQ(world.finish(account("n1", 7).ask(Deposit{5})).value(), 5);
  EXPECT_EQ(account("n2", 7).tell(EndItself{}), base::Outcome::accepted);
  world.run_for(milliseconds{10});
  EXPECT_EQ(why("n1", "account/7").state, "asleep");
  EXPECT_EQ(world.finish(account("n3", 7).ask(Deposit{5})).value(), 10);
  EXPECT_EQ(lives_["account/7"], 2);
  world.node("n2").stop("account/7");
  world.run_for(milliseconds{10});
  EXPECT_EQ(why("n1", "account/7").state, "asleep");
}

TEST_F(HostedNames, LoseNoMessageWhenTheyEndThemselves) {
  std::vector<std::shared_ptr<Asked<std::int64_t>>> asks;
  for (int i = 1; i <= 200; ++i) {
    const std::string from = "n" + std::to_string(1 + i % 3);
    asks.push_back(world.follow(account(from, 7).ask(Deposit{1})));
    if (i % 5 == 0) {
      EXPECT_EQ(account(from, 7).tell(EndItself{}), base::Outcome::accepted);
    }
    world.run_for(std::chrono::microseconds{world.random().below(400)});
  }
  ASSERT_TRUE(world.run_until(
      [&] { return std::ranges::all_of(asks, [](const auto& each) { return each->is_over(); }); },
      seconds{10}));
  for (const auto& each : asks) {
    EXPECT_TRUE(each->result->ok()) << each->result->error().text();
  }
  EXPECT_EQ(world.finish(account("n1", 7).ask(Deposit{0})).value(), 200);
  EXPECT_GT(lives_["account/7"], 10);
}

TEST_F(HostedNames, AlwaysRunOnceTheyWereStarted) {
  world.node("n1").start<Account>("account", 7);
  world.node("n2").start<Account>("account", 7);
  world.node("n2").start<Account>("bank");
  ASSERT_TRUE(world.run_until([&] { return lives_.size() == 2; }, seconds{5}));
  const std::string home = why("n1", "account/7").where.node;
  world.crash(home);
  ASSERT_TRUE(world.run_until([&] { return lives_["account/7"] == 2; }, seconds{5}));
  const std::string other = home == "n1" ? "n2" : "n1";
  world.node(other).stop("account/7");
  ASSERT_TRUE(
      world.run_until([&] { return why(other, "account/7").state == "asleep"; }, seconds{2}));
  world.run_for(seconds{20});
  EXPECT_EQ(lives_["account/7"], 2);
}

TEST_F(HostedNames, WaitForANodeThatHostsThem) {
  world.start("n4");
  ASSERT_TRUE(world.run_until([&] { return world.has_converged(); }, seconds{5}));
  const auto rare = world.node("n1").find<Account>("rare", 1);
  const auto fresh = world.node("n1").find<Account>("rare", 2);
  ASSERT_TRUE(world.finish(rare.ask(Deposit{5})).ok());
  world.crash("n4");
  ASSERT_TRUE(world.run_until([&] { return has_left("n1", "rare/1", "n4"); }, seconds{5}));
  const auto asked = world.follow(rare.ask(Deposit{5}, seconds{9}));
  const auto first = world.follow(fresh.ask(Deposit{5}, seconds{9}));
  world.run_for(seconds{4});
  EXPECT_FALSE(asked->is_over() || first->is_over());
  world.start("n4");
  ASSERT_TRUE(world.run_until([&] { return asked->is_over() && first->is_over(); }, seconds{10}));
  EXPECT_EQ(asked->result->value_or(0), 10);
  EXPECT_EQ(first->result->value_or(0), 5);
}

/// Has nothing to remember.
class Sleeper : public actors::Actor {
 public:
  using Protocol = actors::Protocol<EndItself>;
  void on(const EndItself&) {}
  TROUPE_STATE()
};

class SleepingNames : public WorldTest {
 protected:
  void SetUp() override {
    world.prepare = [before = world.prepare](node::Node& node) {
      before(node);
      if (node.id().name == "n2") {
        node.host<Sleeper>("sleeper/*", {.idle = seconds{1}});
      }
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
  }
};

TEST_F(SleepingNames, TakeFewBytes) {
  // From then on, the memory of actors that have ended is reused. A sanitizer hides the heap's size.
  constexpr int early = 11'000 / sanitizer_share;
  constexpr int all = 17'000 / sanitizer_share;
  const auto wake = [&](int from, int to) {
    for (int i = from; i < to; ++i) {
      const std::string key = std::to_string(100'000 + i);
      ASSERT_EQ(world.node("n1").find<Sleeper>("sleeper", key).tell(EndItself{}),
                base::Outcome::accepted);
      if (i % 1'000 == 999) {
        world.run_for(seconds{40});  // until the node forgets that they have run
      }
    }
  };
  const auto heap_bytes = [&] {
    world.run_for(seconds{240});  // until their empty rows are gone
    return ::mallinfo2().uordblks;
  };
  wake(0, early);
  const std::size_t before = heap_bytes();
  wake(early, all);
  const std::size_t after = heap_bytes();
  EXPECT_LT(world.node("n2").system().actor_count(), 100U);
  EXPECT_LE(after, before + std::size_t{16} * (all - early));
}

/// What a node knows of a lost one stays, because references may point to it.
TEST_F(SleepingNames, LeaveFewBytesWhenTheirSenderOrHolderIsLost) {
  constexpr std::size_t names = 3'000 / sanitizer_share;
  constexpr std::size_t losses = 3 / sanitizer_share;
  const auto lose = [&](const std::string& node) {
    for (const std::string other : {"n1", "n2", "n3"}) {
      (void)world.node(other).core().router().ref(world.node(node).id(), {});
    }
    for (std::size_t key = 0; key < names; ++key) {
      (void)world.node("n1").find<Sleeper>("sleeper", key).tell(EndItself{});
    }
    world.run_for(milliseconds{500});
    world.crash(node);
    world.run_for(seconds{10});
    world.start(node);
    world.run_for(seconds{240});
    return ::mallinfo2().uordblks;
  };
  for (const std::string node : {"n1", "n2"}) {
    (void)lose(node);
    const std::size_t before = lose(node);
    std::size_t after = 0;
    for (std::size_t i = 0; i < losses; ++i) {
      after = lose(node);
    }
    after = std::min(after, lose(node));  // at times, the simulated store has a long log
    EXPECT_LE(after, before + losses * names * 16) << node;
  }
}

/// Kills, freezes and drains nodes under load. The books of every account must add up.
TEST_F(HostedNames, KeepTheirBooksThroughAllFaults) {
  struct Paid {
    int account;
    std::shared_ptr<Asked<std::int64_t>> ask;
  };
  constexpr int accounts = 40;
  std::vector<Paid> paid;
  const std::vector<std::string> nodes{"n2", "n3", "n4"};
  world.start("n4");
  for (int round = 0; round < 12; ++round) {
    for (int i = 0; i < 60; ++i) {
      const int number = static_cast<int>(world.random().below(accounts));
      paid.push_back({number, world.follow(account("n1", number).ask(Deposit{1}, seconds{20}))});
      world.run_for(milliseconds{world.random().below(10)});
    }
    const std::string victim = nodes[world.random().below(nodes.size())];
    world.states().losing_answers = 0.1;
    if (!world.is_staying(victim)) {
      continue;
    }
    switch (world.random().below(3)) {
      case 0:
        world.crash(victim);
        world.run_for(milliseconds{world.random().below(500)});
        world.start(victim);
        break;
      case 1:
        world.freeze(victim);
        world.run_for(milliseconds{world.random().below(6000)});
        world.thaw(victim);
        break;
      default:
        world.leave(victim);
        ASSERT_TRUE(world.run_until([&] { return !world.is_running(victim); }, seconds{30}));
        world.start(victim);
    }
  }
  ASSERT_TRUE(world.run_until(
      [&] {
        return std::ranges::all_of(paid, [](const auto& each) { return each.ask->is_over(); });
      },
      seconds{60}));
  std::size_t good = 0;
  for (int number = 0; number < accounts; ++number) {
    std::set<std::int64_t> balances;
    std::int64_t sure = 0;
    std::int64_t unsure = 0;
    for (const Paid& each : paid) {
      if (each.account != number) {
        continue;
      }
      if (each.ask->result && each.ask->result->ok()) {
        ++sure;
        EXPECT_TRUE(balances.insert(each.ask->result->value()).second)
            << "account/" << number << " had the balance " << each.ask->result->value() << " twice";
      } else if (!each.ask->result ||
                 each.ask->result->error().kind == actors::AskError::Kind::may_have_run) {
        ++unsure;
      }
    }
    const auto balance = world.finish(account("n1", number).ask(Deposit{0}, seconds{20}));
    ASSERT_TRUE(balance.ok()) << balance.error().text();
    EXPECT_GE(balance.value(), sure) << number;
    EXPECT_LE(balance.value(), sure + unsure) << number;
    good += static_cast<std::size_t>(sure);
  }
  EXPECT_GT(good, paid.size() / 2);
}

}  // namespace
}  // namespace troupe::harness
