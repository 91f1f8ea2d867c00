// A node handles the mail that no other node can take, and a long handler stalls no other actor.

#include "cluster-tests/harness/clerk_test.hpp"
#include "registry/slots.hpp"

namespace troupe::harness::clerk {
namespace {

using namespace std::chrono_literals;

/// Takes its time, and then goes on to the next name of its route.
struct Grind {
  std::int64_t ms = 0;
  std::vector<std::string> route{};
  bool is_endless = false;  ///< the route is a ring
  TROUPE_MESSAGE(Grind, ms, route, is_endless)
};
/// Takes its time, and is finished only if the name then answers.
struct Consult {
  std::string name{};
  TROUPE_MESSAGE(Consult, name)
};
/// Has the actor send Grind in one of these ways.
struct Feed {
  enum class Way : std::uint8_t { timer, child, topic, new_names, pipe };
  Way way = Way::timer;
  std::int64_t count = 0;
  TROUPE_MESSAGE(Feed, way, count)
};

class Miller : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Grind, Consult, Feed, Listen, Quit, Fail>;
  explicit Miller(Diaries* diaries, const std::string& diary = {})
      : diaries_(diaries), diary_((*diaries)[diary.empty() ? name() : diary]) {
    ++diary_.starts;
  }

  actors::Task<> on(Grind m) {
    co_await delay(m.ms * 1ms);
    ++diary_.finished;
    ++ground_;
    if (!m.route.empty()) {
      const std::string next = m.route.front();
      m.route.erase(m.route.begin());
      if (m.is_endless) {
        m.route.push_back(next);
      }
      (void)find<Miller>(next).tell(std::move(m));
    }
  }
  actors::Task<> on(Consult m) {
    co_await delay(300ms);
    const Grind question;
    const auto answer = co_await find<Miller>(m.name).ask(question);
    diary_.finished += answer.ok() ? 1 : 0;
  }
  void on(const Feed& m) {
    switch (m.way) {
      case Feed::Way::timer: every(10ms, Grind{500}); break;
      case Feed::Way::child:
        child_ = child_ ? child_ : spawn<Miller>({}, diaries_, "child").value();
        (void)child_.tell(Grind{30, {"mill/behind"}});
        break;
      case Feed::Way::topic: (void)publish("flour", Grind{30}); break;
      case Feed::Way::new_names:
        (void)find<Miller>("mill", m.count).tell(Feed{m.way, m.count + 1});
        break;
      case Feed::Way::pipe:
        pipe(find<Miller>("mill/piped").ask(Grind{30}), [this, m](const auto&) { on(m); });
        break;
    }
  }
  void on(const Listen& m) { subscribe<Grind>(m.topic); }
  void on(const Quit& /*unused*/) { stop(); }
  static void on(const Fail& /*unused*/) { throw std::runtime_error{"as ordered"}; }

 protected:
  std::int64_t ground_ = 0;

 private:
  Diaries* diaries_;
  Diary& diary_;
  actors::ActorRef<actors::Protocol<Grind>> child_;
};

class StoredMiller final : public Miller {
 public:
  using Miller::Miller;

 private:
  TROUPE_STATE(ground_)
};

/// Each node but `guest` has "mill/*", which is stored, "plain/*" and two pools.
class Mills : public ClerkTest {
 protected:
  using Route = std::vector<std::string>;

  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      if (node.id().name == guest) {
        return;
      }
      node.host<StoredMiller>("mill/*", {}, &diaries);
      node.host<StoredMiller>("mill", {}, &diaries);
      node.host<Miller>("plain/*", {}, &diaries);
      node.host<Miller>("pool", {.workers = 2}, &diaries, std::string{"pool"});
      node.host<Miller>("sieve", {.workers = 1}, &diaries, std::string{"sieve"});
      if (has_own_kind && node.id().name == "n1") {
        node.host<StoredMiller>("own/*", {}, &diaries);
      }
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
  }
  template <class M>
  void tell(const std::string& name, const M& message, int count = 1) {
    for (int i = 0; i < count; ++i) {
      ASSERT_EQ(any_node().find<Miller>(name).tell(message), base::Outcome::accepted);
    }
  }
  /// Drains n1, and notes how long that takes. Returns how much was lost.
  std::uint32_t drain_first() {
    const base::TimePoint began = world.now();
    const std::uint32_t lost = drain("n1").lost;
    took = world.now() - began;
    return lost;
  }
  int ground(const std::string& name) { return diaries[name].finished; }

  base::Duration took{};
  bool has_own_kind = false;  ///< n1 alone also has "own/*"
};

class LastNode : public Mills {
 protected:
  void SetUp() override {
    Mills::SetUp();
    (void)drain("n2");
    (void)drain("n3");
  }
};

TEST_F(LastNode, HandlesTheTellsAndAsksOfEachKindOfActor) {
  const Route names{"mill/1", "mill", "plain/1", "pool"};
  std::vector<std::shared_ptr<Asked<void>>> asks;
  for (const std::string& name : names) {
    tell(name, Grind{30}, 100);
    asks.push_back(world.follow(any_node().find<Miller>(name).ask(Grind{}, 60s)));
  }
  world.run_for(200ms);
  EXPECT_EQ(drain("n1").names_left, Route{"plain/1"}) << "only its memory is lost";
  for (std::size_t i = 0; i < names.size(); ++i) {
    EXPECT_EQ(ground(names[i]), 101) << names[i];
    const auto& result = asks[i]->result;
    EXPECT_TRUE(result && result->ok()) << names[i];
  }
}

TEST_F(LastNode, StartsTheActorsForWhichMailWaits) {
  for (const char* name : {"mill/1", "mill", "pool"}) {
    tell(name, Grind{30}, 20);
  }
  EXPECT_EQ(drain_first(), 0U);
  EXPECT_EQ(ground("mill/1") + ground("mill") + ground("pool"), 60);
}

TEST_F(LastNode, FollowsItsMailThroughActorsAndPoolsAndBack) {
  tell("mill/1", Grind{20, {"mill/2", "pool", "mill/3", "mill/4", "sieve", "mill/5"}}, 50);
  tell("mill/a", Grind{20, {"mill/b", "mill/a", "mill/a"}}, 50);
  world.run_for(300ms);
  EXPECT_EQ(drain_first(), 0U);
  EXPECT_EQ(ground("mill/5"), 50);
  EXPECT_EQ(ground("mill/a"), 150);
}

TEST_F(LastNode, KeepsAnIdleActorWithItsMemoryForMailThatMayFollow) {
  tell("plain/1", Grind{});
  tell("mill/1", Grind{500, {"plain/1"}}, 3);
  world.run_for(100ms);
  (void)drain_first();
  EXPECT_EQ(ground("plain/1"), 4);
  EXPECT_EQ(diaries["plain/1"].starts, 1);
}

TEST_F(LastNode, LetsAnIdleActorAnswerTheWorkersOfAPool) {
  tell("mill/stock", Grind{});
  tell("pool", Consult{"mill/stock"}, 6);
  world.run_for(100ms);
  EXPECT_EQ(drain_first(), 0U);
  EXPECT_EQ(ground("pool"), 6);
  EXPECT_LT(took, 3s);
}

TEST_F(LastNode, FollowsItsMailThroughChildrenAndTopics) {
  tell("mill/reader", Listen{"flour"});
  world.run_for(1s);
  tell("mill/1", Grind{500});
  tell("mill/1", Feed{Feed::Way::child}, 20);
  tell("mill/1", Feed{Feed::Way::topic}, 20);
  world.run_for(100ms);
  EXPECT_EQ(drain_first(), 0U);
  EXPECT_EQ(ground("mill/behind"), 20);
  EXPECT_EQ(ground("mill/reader"), 20);
}

TEST_F(LastNode, GoesOnAfterAHandlerThatThrowsOrStopsItsActor) {
  tell("mill/1", Grind{200});
  for (int i = 0; i < 2; ++i) {
    tell("mill/1", Fail{});
    tell("mill/1", Grind{10}, 5);
    tell("mill/1", Quit{});
    tell("mill/1", Grind{10}, 5);
  }
  world.run_for(100ms);
  EXPECT_EQ(drain_first(), 0U);
  EXPECT_EQ(ground("mill/1"), 21);
}

TEST_F(LastNode, WaitsForWhatLeavesOnlyAfterASlowSave) {
  tell("mill/1", Grind{100, {"mill/2"}}, 5);
  world.run_for(50ms);
  world.states().is_away = true;
  world.leave("n1");
  world.run_for(2s);
  world.states().is_away = false;
  EXPECT_EQ(drain_first(), 0U);
  EXPECT_EQ(ground("mill/2"), 5);
}

TEST_F(LastNode, EndsAtItsTimeoutAndCountsTheRest) {
  tell("mill/hanging", Grind{3'600'000}, 2);
  tell("mill/slow", Grind{1'000}, 30);
  tell("mill/1", Grind{10, {"mill/2"}}, 100);
  world.run_for(100ms);
  const std::uint32_t lost = drain_first();
  EXPECT_LE(took, 20s);
  EXPECT_GE(ground("mill/slow"), 17);
  EXPECT_EQ(lost, 2 + 30 - ground("mill/slow"));
  EXPECT_EQ(ground("mill/2"), 100);
}

TEST_F(LastNode, IsNotKeptByActorsThatFeedEachOther) {
  tell("mill/ping", Grind{200, {"mill/pong", "mill/ping"}, true});
  tell("mill/a", Grind{100, {"mill/b", "mill/c", "mill/a"}, true});
  world.run_for(1'100ms);
  (void)drain_first();
  EXPECT_LT(took, 1s) << "a circle closes once";
}

TEST_F(LastNode, IsNotKeptByAnActorThatFeedsItselfOrByATimer) {
  tell("mill/self", Grind{500, {"mill/self"}, true});
  tell("mill/ticker", Feed{Feed::Way::timer});
  world.run_for(1'200ms);
  (void)drain_first();
  EXPECT_LT(took, 500ms) << "only their open handlers end";
}

TEST_F(LastNode, HandlesTheMailOfAnActorThatAlsoFeedsItself) {
  tell("mill/1", Grind{200, {"mill/1"}, true});
  tell("mill/1", Feed{Feed::Way::timer});
  tell("mill/1", Grind{10, {"mill/2"}}, 100);
  world.run_for(100ms);
  (void)drain_first();
  EXPECT_EQ(ground("mill/2"), 100);
  EXPECT_LT(took, 3s);
}

TEST_F(LastNode, IsNotKeptByLoopsThroughPoolsPipesOrNewNames) {
  tell("pool", Grind{30, {"pool"}, true});
  tell("sieve", Grind{30, {"mill/a", "sieve"}, true});
  tell("mill/b", Feed{Feed::Way::pipe});
  world.run_for(500ms);
  tell("mill/c", Grind{50});
  tell("mill/c", Feed{Feed::Way::new_names});
  (void)drain_first();
  EXPECT_LT(took, 4s);
}

TEST_F(LastNode, HandlesItsMailAmongVeryManyActors) {
  for (std::size_t i = 0; i < node::DrainPacer::at_once_max + 100; ++i) {
    tell("mill/" + std::to_string(i), Grind{});
  }
  world.run_for(1s);
  tell("mill/busy", Grind{30, {"mill/7"}}, 100);
  EXPECT_EQ(drain_first(), 0U);
  EXPECT_EQ(ground("mill/7"), 101);
}

/// Takes its time, and goes on to the other one of two children.
struct Bounce {
  std::int64_t ms = 0;
  std::uint32_t next = 1;
  TROUPE_MESSAGE(Bounce, ms, next)
};
using Bouncers = std::vector<actors::ActorRef<actors::Protocol<Bounce>>>;

class Bouncer final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Bounce>;
  explicit Bouncer(Bouncers* all) : all_(all) {}
  void on_start() override {
    if (all_->size() < 2) {
      all_->emplace_back(spawn<Bouncer>({}, all_).value());
    }
  }
  actors::Task<> on(Bounce m) {
    co_await delay(m.ms * 1ms);
    (void)all_->at(m.next).tell(Bounce{m.ms, 1 - m.next});
  }

 private:
  Bouncers* all_;
  TROUPE_STATE()
};

class BusyChildren : protected Bouncers,
                     public WorldTest,
                     public ::testing::WithParamInterface<int> {};

TEST_P(BusyChildren, CountAsALossIfTheDrainCutsThemOffBetweenTwoHandlers) {
  Bouncers* const all = this;
  world.prepare = [all](node::Node& node) {
    if (node.id().name == "n1") {
      node.host<Bouncer>("bouncer", {}, all);
    }
  };
  ASSERT_TRUE(world.start_all()) << world.differences();
  world.node("n1").start<Bouncer>("bouncer");
  ASSERT_TRUE(world.run_until([all] { return all->size() == 2; }, 5s));
  ASSERT_EQ(all->front().tell(Bounce{GetParam()}), base::Outcome::accepted);
  node::control::DrainReply left;
  world.node("n1").core().leave([&](const auto& reply) { left = reply; });
  ASSERT_TRUE(world.run_until([&] { return !left.node.empty(); }, 30s));
  EXPECT_GT(left.lost, 0U);
  EXPECT_EQ(left.names_left, std::vector<std::string>{"bouncer"});
}
INSTANTIATE_TEST_SUITE_P(MillisecondsEach, BusyChildren, ::testing::Values(6, 7, 9, 10, 12));

class OnlyHost : public Mills {
 protected:
  OnlyHost() { has_own_kind = true; }
};

TEST_F(OnlyHost, HandlesItsMailAndIsNotKeptByLaterSenders) {
  const auto from_afar = [this](const std::string& name, int count) {
    for (int i = 0; i < count; ++i) {
      (void)world.node("n2").find<Miller>(name).tell(Grind{30});
    }
  };
  from_afar("own/1", 100);
  world.run_for(200ms);
  world.leave("n1");
  for (int i = 0; i < 120 && world.is_running("n1"); ++i) {
    from_afar("own/new" + std::to_string(i), 1);
    world.run_for(100ms);
  }
  EXPECT_EQ(ground("own/1"), 100);
  EXPECT_FALSE(world.is_running("n1"));
}

class AllNodes : public Mills, public ::testing::WithParamInterface<int> {};

TEST_P(AllNodes, HandleTheirMailWhenTheyStopTogether) {
  Route names{"mill", "pool"};
  for (int i = 0; i < 8; ++i) {
    names.push_back((i % 2 == 0 ? "mill/" : "plain/") + std::to_string(i));
  }
  for (const std::string& name : names) {
    tell(name, Grind{30}, 150);
  }
  world.run_for(300ms);
  Route nodes = world.running();
  std::rotate(nodes.begin(), nodes.begin() + (GetParam() % 3), nodes.end());
  for (const std::string& node : nodes) {
    world.leave(node);
    world.run_for(GetParam() * 1ms);
  }
  ASSERT_TRUE(world.run_until([&] { return world.running().empty(); }, 15s));
  for (const std::string& name : names) {
    EXPECT_EQ(ground(name), 150) << name;
  }
}
INSTANTIATE_TEST_SUITE_P(MillisecondsApart, AllNodes, ::testing::Values(0, 1, 20, 250, 251, 700));

TEST_F(Mills, ANodeHandlesItsMailIfTheOthersLeaveWhileItsHandlerRuns) {
  tell("mill/1", Grind{3'000});
  tell("mill/1", Grind{30}, 50);
  world.run_for(200ms);
  const std::string home = holder("mill/1");
  world.leave(home);
  world.run_for(1'500ms);
  for (const std::string& node : world.running()) {
    world.leave(node);
  }
  ASSERT_TRUE(world.run_until([&] { return world.running().empty(); }, 10s));
  EXPECT_EQ(ground("mill/1"), 51);
}

class SharedSlot : public Mills {
 protected:
  void SetUp() override {
    Mills::SetUp();
    join(guest);
    for (int i = 0; names.size() < 3; ++i) {
      const std::string name = "mill/" + std::to_string(i);
      if (registry::slot_of(name, "mill/*") == registry::slot_of("mill/0", "mill/*")) {
        names.push_back(name);
      }
    }
    ASSERT_TRUE(answers(names[0]) && answers(names[1]));
    home = holder(names[0]);
  }
  bool answers(const std::string& name) {
    return world.finish(world.node(guest).find<Miller>(name).ask(Grind{20}, 700ms)).ok();
  }
  /// The second name is awake, and the third one sleeps at first.
  void ask_neighbours_for(base::Duration time) {
    for (const base::TimePoint end = world.now() + time; world.now() < end;) {
      world.run_for(200ms);
      ASSERT_TRUE(answers(names[1]) && answers(names[2]));
    }
  }

  Route names;
  std::string home;
};

TEST_F(SharedSlot, ServesWhileOneHandlerRunsLong) {
  tell(names[0], Grind{12'000}, 2);
  world.run_for(100ms);
  world.leave(home);
  ask_neighbours_for(11s);
  EXPECT_EQ(diaries[names[1]].starts, 1);
  ask_neighbours_for(2s);
  EXPECT_FALSE(world.is_running(home)) << "the second long handler has not begun there";
  world.run_for(12s);
  EXPECT_EQ(ground(names[0]), 3);
}

TEST_F(SharedSlot, ServesANeighbourThatWasBusyAtTheStart) {
  tell(names[0], Grind{8'000});
  tell(names[1], Grind{300});
  world.run_for(100ms);
  world.leave(home);
  ask_neighbours_for(9s);
  EXPECT_FALSE(world.is_running(home));
}

TEST_F(SharedSlot, ServesWhileAChildIsBusy) {
  tell(names[0], Feed{Feed::Way::child}, 200);
  world.run_for(100ms);
  world.leave(home);
  ask_neighbours_for(7s);
  EXPECT_EQ(ground("child"), 200);
}

TEST_F(SharedSlot, ServesOnANodeWithVeryManyActors) {
  for (std::size_t i = 0; i < 4 * node::DrainPacer::at_once_max; ++i) {
    tell("plain/" + std::to_string(i), Grind{});
  }
  tell(names[0], Grind{8'000});
  world.run_for(1s);
  ASSERT_GT(world.node(home).system().actor_count(), node::DrainPacer::at_once_max);
  world.leave(home);
  ask_neighbours_for(8s);
  EXPECT_FALSE(world.is_running(home));
}

TEST_F(SharedSlot, LosesOnlyTheHandlerThatHangs) {
  tell(names[0], Grind{3'600'000});
  world.run_for(100ms);
  node::control::DrainReply left;
  world.node(home).core().leave([&](const auto& reply) { left = reply; });
  ask_neighbours_for(12s);
  world.run_for(4'500ms);
  const auto late = world.follow(world.node(guest).find<Miller>(names[1]).ask(Grind{1'800}, 60s));
  ASSERT_TRUE(world.run_until([&] { return late->is_over() && !left.node.empty(); }, 10s));
  const auto& result = late->result;
  EXPECT_TRUE(result && result->ok()) << "it would not have ended there in time";
  EXPECT_EQ(left.names_left, Route{names[0]});
}

}  // namespace
}  // namespace troupe::harness::clerk
