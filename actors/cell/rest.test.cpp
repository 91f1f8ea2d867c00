// When an actor ends because it loses nothing by that.

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "actors/cell/actor_cell.hpp"
#include "actors/testing/stepped_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

struct Note {
  std::int64_t number = 0;
  TROUPE_MESSAGE(Note, number)
};
struct Late {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(Late)
};
struct Do {
  std::int64_t what = 0;
  TROUPE_MESSAGE(Do, what)
};

class Sleeper : public Actor {
 public:
  using Protocol = actors::Protocol<Note, Late, Do>;
  explicit Sleeper(std::function<void(Sleeper&)> does) : does_(std::move(does)) {}
  void on(const Note&) {}
  void on(const Late&, ReplyTo<std::int64_t> reply) { reply_ = std::move(reply); }
  void on(const Do&) { does_(*this); }
  void on(const Terminated&) {}
  void on(const ReceiveTimeout&) {}
  using Actor::after;
  using Actor::cancel;
  using Actor::self;
  using Actor::set_receive_timeout;
  using Actor::spawn;
  using Actor::unwatch;
  using Actor::watch;
  ReplyTo<std::int64_t> reply_;

 private:
  std::function<void(Sleeper&)> does_;
  TROUPE_STATE()
};

class Rest : public troupe::testing::SteppedTest {
 protected:
  ActorRef<Sleeper> sleeper(std::function<void(Sleeper&)> does = {}) {
    // As a node's hosting does, which has checked the name.
    return system.spawn<Sleeper>({.name = "sleeper", .idle = 10s, .epoch = 1}, std::move(does))
        .value();
  }
  [[nodiscard]] static bool is_awake(const AnyRef& actor) {
    return actor.sink()->local_cell()->id() == actor.id();
  }
  Tie tie_of(const AnyRef& actor) {
    Tie tie = Tie::none;
    EXPECT_TRUE(system.call(actor, [&] { tie = ActorCell::current()->tie(); }));
    run();
    return tie;
  }
};

TEST_F(Rest, EndsAnActorThatIsIdle) {
  const auto actor = sleeper();
  for (int i = 0; i < 5; ++i) {
    advance(9s);
    EXPECT_EQ(actor.tell(Note{i}), base::Outcome::accepted);
    run();
  }
  advance(9s);
  EXPECT_TRUE(is_awake(actor));
  advance(2s);
  EXPECT_FALSE(is_awake(actor));
}

TEST_F(Rest, FollowsTheIdleTimeThatWasSetLast) {
  base::Duration idle{};
  const auto set_idle_time = [&](const ActorRef<Sleeper>& actor, base::Duration time) {
    idle = time;
    EXPECT_EQ(actor.tell(Do{}), base::Outcome::accepted);
    run();
  };
  for (const auto& [first, last] : {std::pair{100ms, 900ms}, {900ms, 100ms}, {100ms, 90ms}}) {
    const auto actor = sleeper([&](Sleeper&) { ActorCell::current()->set_idle_time(idle); });
    set_idle_time(actor, first);
    advance(50ms);
    set_idle_time(actor, last);
    advance(last - 1ms);
    EXPECT_TRUE(is_awake(actor));
    advance(10ms);
    EXPECT_FALSE(is_awake(actor));
  }
}

TEST_F(Rest, EndsActorsWithAnIdleTimeOfTheirOwnTogether) {
  std::vector<ActorRef<Sleeper>> actors;
  for (int i = 0; i < 40; ++i) {
    actors.push_back(sleeper([](Sleeper&) { ActorCell::current()->set_idle_time(100ms); }));
    EXPECT_EQ(actors.back().tell(Do{}), base::Outcome::accepted);
    run();
    advance(1ms);
  }
  std::set<std::ptrdiff_t> counts;
  for (int i = 0; i < 110; ++i) {
    counts.insert(std::ranges::count_if(actors, is_awake));
    advance(1ms);
  }
  EXPECT_TRUE(counts.contains(40) && counts.contains(0));
  EXPECT_LE(counts.size(), 8U);
}

TEST_F(Rest, SparesActorsWithoutANameInTheCluster) {
  const auto actor = spawn<Sleeper>({.idle = 10s}, std::function<void(Sleeper&)>{});
  advance(60s);
  EXPECT_TRUE(is_awake(actor));
}

TEST_F(Rest, WaitsWhileTheActorHasAnythingToLose) {
  const auto other = spawn<Sleeper>({}, std::function<void(Sleeper&)>{});
  std::uint64_t timer = 0;
  struct Case {
    Tie tie;
    std::function<void(Sleeper&)> begin;
    std::function<void(Sleeper&)> end;
  };
  const std::vector<Case> cases{
      {Tie::timer, [&](Sleeper& me) { timer = me.after(1h, Note{}); },
       [&](Sleeper& me) { me.cancel(timer); }},
      {Tie::watch, [&](Sleeper& me) { me.watch(other); }, [&](Sleeper& me) { me.unwatch(other); }},
      {Tie::behaviour, [](Sleeper& me) { me.set_receive_timeout(1h); },
       [](Sleeper& me) { me.set_receive_timeout(0s); }},
  };
  for (const Case& c : cases) {
    bool has_begun = false;
    const auto actor =
        sleeper([&](Sleeper& me) { if (std::exchange(has_begun, true)) {
          c.end(me);
        } else {
          c.begin(me);
        } });
    EXPECT_EQ(tie_of(actor), Tie::none);
    EXPECT_EQ(actor.tell(Do{}), base::Outcome::accepted);
    advance(60s);
    EXPECT_EQ(tie_of(actor), c.tie);
    EXPECT_EQ(actor.tell(Do{}), base::Outcome::accepted);
    advance(60s);
    EXPECT_FALSE(is_awake(actor)) << to_string(c.tie);
  }
}

TEST_F(Rest, WaitsUntilALateAnswerIsGiven) {
  const auto actor = sleeper([](Sleeper& me) { me.reply_.send(7); });
  auto asked = actor.ask(Late{}, 1h);
  advance(60s);
  EXPECT_EQ(tie_of(actor), Tie::work);
  EXPECT_EQ(actor.tell(Do{}), base::Outcome::accepted);
  run();
  EXPECT_EQ(tie_of(actor), Tie::none);
}

TEST_F(Rest, MovesAnActorAsSoonAsItIsFree) {
  const auto successor = sleeper();
  const auto actor = sleeper([](Sleeper& me) { me.reply_.send(7); });
  const auto asked = actor.ask(Late{}, 1h);
  run();
  system.hand_over_when_free(actor, successor);
  run();
  EXPECT_TRUE(is_awake(actor));
  EXPECT_EQ(actor.tell(Do{}), base::Outcome::accepted);
  EXPECT_EQ(actor.tell(Note{1}), base::Outcome::accepted);
  run();
  EXPECT_FALSE(is_awake(actor));
  EXPECT_EQ(dead(base::Outcome::stopped), 0U) << "the successor got the last message";
}

class Juggler : public Actor {
 public:
  using Protocol = actors::Protocol<Do>;
  static constexpr bool reentrant = true;
  explicit Juggler(int* begun) : begun_(*begun) {}
  Task<> on(Do) {
    ++begun_;
    co_await delay(100ms);
  }

 private:
  int& begun_;
  TROUPE_STATE()
};

TEST_F(Rest, MovesAReentrantActorThatAlwaysHasAnOpenCoroutine) {
  int here = 0;
  int there = 0;
  const auto successor = spawn<Juggler>({}, &there);
  const auto actor = spawn<Juggler>({.name = "juggler", .epoch = 1}, &here);
  const auto send = [&](int count) {
    for (int i = 0; i < count; ++i) {
      EXPECT_EQ(actor.tell(Do{}), base::Outcome::accepted);
      advance(30ms);
    }
  };
  send(5);
  system.hand_over_when_free(actor, successor);
  send(1);
  EXPECT_EQ(here, 5);
  system.hand_over_when_free(actor, {});
  send(1);
  EXPECT_EQ(here, 7) << "the move was called off";
  system.hand_over_when_free(actor, successor);
  send(2);
  advance(100ms);
  EXPECT_FALSE(is_awake(actor));
  EXPECT_EQ(here, 7);
  EXPECT_EQ(there, 2);
}

}  // namespace
}  // namespace troupe::actors
