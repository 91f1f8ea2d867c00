// The table of next activations in docs/actor-life.md, with and without "*", for a sender
// on the holder's node and on another one.

#include <tuple>

#include "cluster-tests/harness/clerk_test.hpp"

namespace troupe::harness::clerk {
namespace {

using namespace std::chrono_literals;
using Origin = actors::ActivationEnd::Origin;

class Lifecycle : public ClerkTest,
                  public ::testing::WithParamInterface<std::tuple<Origin, bool, bool>> {
 protected:
  void SetUp() override {
    ClerkTest::SetUp();
    if (origin == Origin::tree) {
      any_node().start<Clerk>("top");
    }
    if (origin != Origin::message) {
      any_node().start<Clerk>(name);
      world.run_for(1s);
      ASSERT_EQ(diary.running, 1);
    }
    home = wake(name);
    sender = std::get<2>(GetParam()) ? other_than(home) : home;
  }
  template <class M>
  void tell(M message) {
    ASSERT_EQ(at(sender, name).tell(std::move(message)), base::Outcome::accepted);
  }
  actors::AskResult<std::int64_t> count() { return world.finish(at(sender, name).ask(Count{})); }

  const Origin origin = std::get<0>(GetParam());
  const bool has_star = std::get<1>(GetParam());
  const std::string name =
      origin == Origin::tree ? (has_star ? "top/p/1" : "top/a") : (has_star ? "job/1" : "solo");
  Diary& diary = diaries[name];
  std::string home;
  std::string sender;
};

INSTANTIATE_TEST_SUITE_P(Forms, Lifecycle,
                         ::testing::Combine(::testing::Values(Origin::message, Origin::start,
                                                              Origin::tree),
                                            ::testing::Bool(), ::testing::Bool()),
                         [](const auto& form) {
                           const Origin origin = std::get<0>(form.param);
                           return std::string{origin == Origin::message ? "Message"
                                              : origin == Origin::start ? "Started"
                                                                        : "Tree"} +
                                  (std::get<1>(form.param) ? "Pattern" : "Single") +
                                  (std::get<2>(form.param) ? "Far" : "Near");
                         });

TEST_P(Lifecycle, OnlyUnstartedNamesOfAPatternSleep) {
  world.run_for(35s);
  EXPECT_EQ(diary.running, has_star && origin == Origin::message ? 0 : 1);
  EXPECT_EQ(diary.starts, 1);
  EXPECT_TRUE(count().ok());
}

TEST_P(Lifecycle, AnActorThatStopsItselfReturnsIfItWasStarted) {
  tell(Quit{});
  world.run_for(200ms);
  EXPECT_EQ(diary.running, 0);
  EXPECT_EQ(diary.hooks, 1);
  world.run_for(300ms);
  EXPECT_EQ(diary.running, origin == Origin::message ? 0 : 1);
  EXPECT_TRUE(count().ok());
}

TEST_P(Lifecycle, MessagesBehindAStopReachTheNextActorInOrder) {
  std::vector<std::int64_t> sent;
  tell(Quit{});
  for (std::int64_t i = 0; i < 100; ++i) {
    tell(Note{"test", sent.emplace_back(i)});
    world.run_for(i < 5 ? 0us : 300us);
  }
  world.run_for(1s);
  EXPECT_EQ(diary.notes["test"], sent);
}

TEST_P(Lifecycle, AnActorThatFailsTooOftenReturnsLateIfItWasStarted) {
  for (std::uint32_t i = 0; i <= actors::RestartPolicy::restarts_max_default; ++i) {
    tell(Fail{});
  }
  world.run_for(9s);
  EXPECT_EQ(diary.running, 0);
  EXPECT_EQ(diary.hooks, 1);
  world.run_for(3s);
  EXPECT_EQ(diary.running, origin == Origin::start ? 1 : 0);
  EXPECT_EQ(count().ok(), origin != Origin::tree);
}

TEST_P(Lifecycle, AStoppedNameWaitsForAMessageOrInATreeForAStart) {
  world.node(sender).stop(name);
  world.run_for(15s);
  EXPECT_EQ(diary.running, 0);
  EXPECT_EQ(diary.starts, 1);
  EXPECT_EQ(diary.hooks, 1);
  EXPECT_EQ(count().ok(), origin != Origin::tree);
  world.node(sender).start<Clerk>(name);
  world.run_for(1s);
  EXPECT_TRUE(count().ok());
}

TEST_P(Lifecycle, ANameGoesOnWhenItsNodeLeavesOrIsLost) {
  tell(Note{"test"});
  ASSERT_EQ(count().value_or(0), 1);
  const int at_once = has_star && origin == Origin::message ? 0 : 1;
  EXPECT_EQ(drain(home).lost, 0U);
  world.run_for(1s);
  EXPECT_EQ(diary.hooks, 1);
  EXPECT_EQ(diary.running, at_once);
  world.crash(wake(name));
  world.run_for(6s);
  EXPECT_EQ(diary.running, at_once);
  EXPECT_EQ(ask(name, Count{}).value_or(0), 1);
}

TEST_P(Lifecycle, AFailedStartIsToldToTheAsker) {
  diary.throws_at_start = true;
  tell(Quit{});
  const base::TimePoint asked = world.now();
  const auto answer = count();
  ASSERT_FALSE(answer.ok());
  EXPECT_EQ(answer.error().kind, actors::AskError::Kind::not_run);
  EXPECT_EQ(answer.error().outcome, base::Outcome::stopped);
  EXPECT_EQ(answer.error().reason, "'" + name + "' could not start: the database is down");
  EXPECT_LT(world.now() - asked, 1500ms);
}

TEST_P(Lifecycle, AnErasedNameBeginsEmpty) {
  tell(Note{"test"});
  ASSERT_EQ(count().value_or(0), 1);
  EXPECT_EQ(command(node::control::EraseState{name}).error().code, base::Errc::already_exists);
  ASSERT_TRUE(command(node::control::Stop{.name = name}).ok());
  const auto erased = command(node::control::EraseState{name});
  ASSERT_TRUE(erased.ok()) << erased.error().text();
  any_node().start<Clerk>(name);
  world.run_for(1s);
  EXPECT_EQ(count().value_or(-1), 0);
}

using NamedLives = ClerkTest;

TEST_F(NamedLives, ASpawnedNameIsFreeAfterEachEnd) {
  const std::vector<std::function<void()>> ends{[&] { (void)at("n2", "own").tell(Quit{}); },
                                                [&] { (void)at("n2", "own").tell(Fail{}); },
                                                [&] { world.node("n2").stop("own"); }};
  for (const auto& end : ends) {
    actors::SpawnOptions own = options();
    own.name = "own";
    own.restart.restarts_max = 0;
    world.node("n1").core().hosting().spawn(
        {&actors::actor_type<Clerk>(), [this] { return std::make_unique<Clerk>(&diaries); }, own},
        true, [](const auto& row) { EXPECT_TRUE(row.ok()); });
    world.run_for(1s);
    ASSERT_EQ(diaries["own"].running, 1);
    end();
    world.run_for(12s);
    EXPECT_EQ(at("n2", "own").tell(Quit{}), base::Outcome::no_such_actor);
  }
  EXPECT_EQ(diaries["own"].hooks, 3);
}

TEST_F(NamedLives, AStopInOnStartDoesNotSpin) {
  for (const std::string name : {"solo", "job/1"}) {
    diaries[name].stops_at_start = true;
    ASSERT_EQ(at("n1", name).tell(Note{"test"}), base::Outcome::accepted);
    EXPECT_TRUE(ask(name, Count{}).error().reason.ends_with("it stopped in on_start()"));
    world.run_for(60s);
    EXPECT_EQ(diaries[name].starts, 7);
  }
}

TEST_F(NamedLives, TellsWaitUntilAStartSucceeds) {
  for (const std::string name : {"solo", "job/1", "tough/1"}) {
    diaries[name].throws_at_start = true;
    ASSERT_EQ(at("n1", name).tell(Note{"test"}), base::Outcome::accepted);
    for (int i = 0; i < 3; ++i) {
      EXPECT_TRUE(ask(name, Count{}).error().reason.ends_with("the database is down"));
      world.run_for(1s);
    }
    diaries[name].throws_at_start = false;
    world.run_for(12s);
    EXPECT_EQ(diaries[name].notes["test"].size(), 1U) << name;
  }
}

TEST_F(NamedLives, StopAndStartWorkWhileNoHostIsUp) {
  any_node().start<Clerk>("solo");
  any_node().start<Clerk>("job/1");
  world.run_for(1s);
  for (const std::string& name : world.running()) {
    world.crash(name);
  }
  guest = "n1";
  join(guest);
  EXPECT_EQ(at(guest, "job/3").tell(Note{"test"}), base::Outcome::accepted);
  EXPECT_TRUE(command(node::control::Stop{.name = "solo"}).ok());
  EXPECT_TRUE(command(node::control::Stop{.name = "job/1"}).ok());
  any_node().start<Clerk>("job/2");
  world.run_for(1s);
  restart_all();
  world.run_for(6s);
  EXPECT_EQ(diaries["solo"].running, 0);
  EXPECT_EQ(diaries["job/1"].running, 0);
  EXPECT_EQ(diaries["job/2"].running, 1);
}

TEST_F(NamedLives, RecordedCommandsKeepTheirSequenceAndOutliveAllNodes) {
  using Order = actors::Names::Order;
  int open = 0;
  const auto give = [&](Order order, const std::string& name) {
    ++open;
    any_node().give_command(order, name, [&open] { --open; });
  };
  for (int i = 0; i < 2000; ++i) {
    give(Order::start, "job/" + std::to_string(i));
  }
  give(Order::start, "top");
  for (const char* name : {"job/a", "job/b", "solo", "top/a", "top/p/1"}) {
    give(Order::start, name);
    give(Order::stop, name);
  }
  give(Order::start, "job/b");
  give(Order::start, "top/p/1");
  ASSERT_TRUE(world.run_until([&] { return open == 0; }, 1s));
  restart_all();
  world.run_for(6s);
  EXPECT_EQ(
      std::ranges::count_if(diaries, [](const auto& each) { return each.second.running == 1; }),
      2003);
  EXPECT_EQ(diaries["job/a"].running + diaries["solo"].running + diaries["top/a"].running, 0);
}

TEST_F(NamedLives, AStopIsNotOvertakenByTheStartBeforeIt) {
  const std::string home = wake("job/1");
  for (int i = 0; i < 20; ++i) {
    world.freeze(home);
    world.node(other_than(home)).start<Clerk>("job/1");
    world.run_for(i % 2 == 0 ? 0ms : 20ms);
    world.node(other_than(home)).stop("job/1");
    world.thaw(home);
    world.run_for(500ms);
    ASSERT_EQ(diaries["job/1"].running, 0) << i;
  }
}

TEST_F(NamedLives, TheNextActorOfAPoolResizesItWithTheSameEpoch) {
  const actors::ActorRef<actors::Protocol<actors::Resize>> pool{any_node().find_any("pools/1")};
  for (const std::uint32_t workers : {3U, 4U, 1U}) {
    ASSERT_EQ(pool.tell(actors::Resize{workers}), base::Outcome::accepted);
    world.run_for(1s);
    int running = 0;
    for (const auto& [name, diary] : diaries) {
      running += diary.running;
    }
    EXPECT_EQ(running, 3 * static_cast<int>(workers));
    any_node().stop("pools/1");
    world.run_for(1s);
  }
}

TEST_F(NamedLives, KeysAndTopicsMayHaveAnyBytes) {
  const std::vector<std::string> keys{"Ada Lovelace", "*",         "**", "*#17",
                                      "a\nb",         {"a\0b", 3}, "a",  "\x7F\xFF"};
  for (const std::string& key : keys) {
    const auto started = world.node("n2").start<Clerk>("job", key);
    EXPECT_EQ(world.finish(started.ask(Key{})).value_or(""), key);
    ASSERT_TRUE(ask("job/" + key, Listen{key}).ok());
    ASSERT_TRUE(ask("job/" + key, Count{}).ok());
    EXPECT_EQ(world.node("n3").publish(key, Note{"test"}), base::Outcome::accepted);
  }
  world.run_for(1s);
  restart_all();
  world.run_for(6s);
  for (const std::string& key : keys) {
    EXPECT_EQ(diaries["job/" + key].running, 1) << key;
    EXPECT_EQ(ask("job/" + key, Count{}).value_or(0), 1) << key;
  }
}

TEST_F(NamedLives, EmptyAndOverlongKeysAreRefusedWithTheRule) {
  for (const std::string& key : {std::string{}, std::string(252, 'k')}) {
    const std::string rule = key.empty() ? "at least one byte" : "at most 255 bytes";
    EXPECT_NE(ask("job/" + key, Count{}).error().reason.find(rule), std::string::npos);
    EXPECT_NE(command(node::control::Start{"job/" + key}).error().reason.find(rule),
              std::string::npos);
    EXPECT_NE(ask("solo", Listen{key}).error().reason.find("1 to 242 bytes"), std::string::npos);
    EXPECT_EQ(any_node().publish(key, Note{}), base::Outcome::refused);
  }
  EXPECT_TRUE(ask("job/" + std::string(251, 'k'), Count{}).ok());
}

}  // namespace
}  // namespace troupe::harness::clerk
