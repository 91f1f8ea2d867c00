#include <gtest/gtest.h>

#include "actors/behaviour.hpp"
#include "actors/testing/stepped_test.hpp"
#include "actors/testing/test_actors.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using namespace testing;

class BehaviourTest : public testing::SteppedTest {};

struct Knock {
  using Reply = std::string;
  TROUPE_MESSAGE(Knock)
};

class Door : public Actor {
 public:
  using Protocol = actors::Protocol<Open, Close, Knock, Get, Slam>;

  struct Opened : Behaviour<Door> {
    using Protocol = actors::Protocol<Close, Knock, Slam>;
    explicit Opened(Door& door, std::string greeting)
        : Behaviour(door), greeting_(std::move(greeting)) {}
    void on(const Close&) { actor().unbecome(); }
    Task<std::string> on(Knock) {
      actor().unbecome();  // this object stays until the handler ends
      co_await actor().pause();
      co_return greeting_;
    }
    void on(const Slam&) { throw std::runtime_error{"slammed"}; }

   private:
    std::string greeting_;
  };

  void on(const Open&) {
    ++opened_;
    become<Opened>(*this, "come in");
  }
  void on(const Close&) { throw Refusal{"it is closed"}; }
  std::string on(const Knock&) { return "who is there?"; }
  void on(const Slam&) {}
  std::int64_t on(const Get&) { return opened_; }
  using Actor::delay;
  static Delay pause() { return delay(10ms); }

 private:
  std::int64_t opened_ = 0;
};

TEST_F(BehaviourTest, BehaviourHandlesItsMessagesUntilUnbecome) {
  auto door = spawn<Door>({});
  EXPECT_EQ(ask(door, Knock{}).value(), "who is there?");
  EXPECT_EQ(ask(door, Close{}).error().reason, "it is closed");
  EXPECT_TRUE(ask(door, Open{}).ok());
  EXPECT_EQ(ask(door, Get{}).value(), 1);
  EXPECT_TRUE(ask(door, Close{}).ok());
  EXPECT_EQ(ask(door, Close{}).error().reason, "it is closed");
}

TEST_F(BehaviourTest, BehaviourLivesUntilItsCoroutinesEnd) {
  auto door = spawn<Door>({});
  EXPECT_TRUE(ask(door, Open{}).ok());
  EXPECT_EQ(ask(door, Knock{}).value(), "come in");
  EXPECT_EQ(ask(door, Knock{}).value(), "who is there?");
}

/// Changes its behaviour with every message, while a coroutine waits forever.
class Turncoat : public Actor {
 public:
  using Protocol = actors::Protocol<Wait, Slam>;
  static constexpr bool reentrant = true;
  explicit Turncoat(std::shared_ptr<int> shared) : shared_(std::move(shared)) {}

  struct Turned : Behaviour<Turncoat> {
    using Protocol = actors::Protocol<Slam>;
    Turned(Turncoat& coat, std::shared_ptr<int> held) : Behaviour(coat), held_(std::move(held)) {}
    void on(const Slam&) { actor().unbecome(); }

   private:
    std::shared_ptr<int> held_;
  };

  Task<> on(Wait) {
    for (;;) {
      co_await delay(1h);
    }
  }
  void on(const Slam&) { become<Turned>(*this, shared_); }

 private:
  std::shared_ptr<int> shared_;
};

TEST_F(BehaviourTest, BehaviourIsDestroyedWhileOtherCoroutinesWait) {
  const auto shared = std::make_shared<int>(0);
  auto turncoat = spawn<Turncoat>({}, shared);
  const auto before = [&] {
    run();
    return shared.use_count();
  }();
  (void)turncoat.tell(Wait{});
  for (int i = 0; i < 100; ++i) {
    (void)turncoat.tell(Slam{});
  }
  run();
  EXPECT_EQ(shared.use_count(), before);
}

TEST_F(BehaviourTest, RestartBeginsWithTheActorsOwnHandlers) {
  world.allow_exception("slammed");
  auto door = spawn<Door>({});
  EXPECT_TRUE(ask(door, Open{}).ok());
  EXPECT_EQ(ask(door, Slam{}).error().reason, "the actor crashed: slammed");
  advance(1s);
  EXPECT_EQ(ask(door, Knock{}).value(), "who is there?");
  EXPECT_EQ(ask(door, Get{}).value(), 0);
}

/// Logs its destruction.
struct Trace {
  std::string* log;
  const char* what;
  ~Trace() { *log += std::string{what} + ";"; }
};

class Guarded : public Actor {
 public:
  using Protocol = actors::Protocol<Open, Wait>;

  struct Waiting : Behaviour<Guarded> {
    using Protocol = actors::Protocol<Wait>;
    using Behaviour::Behaviour;
    Task<void> on(Wait) {
      const Trace frame{actor().log_, "frame"};
      co_await Guarded::delay(1s);
    }
    Trace own{actor().log_, "behaviour"};
  };

  explicit Guarded(std::string* log) : log_(log) {}
  void on(const Open&) { become<Waiting>(*this); }
  void on(const Wait&) {}
  using Actor::delay;

 private:
  std::string* log_;
};

TEST_F(BehaviourTest, BehaviourOutlivesItsCoroutinesWhenTheActorStops) {
  std::string log;
  auto guarded = spawn<Guarded>({}, &log);
  (void)guarded.tell(Open{});
  (void)guarded.tell(Wait{});
  run();
  system.stop(guarded);
  run();
  EXPECT_EQ(log, "frame;behaviour;");
}

class ReceiveTimeoutTest : public testing::SteppedTest {};

struct Set {
  std::int64_t to = 0;
  TROUPE_MESSAGE(Set, to)
};
struct Work {
  TROUPE_MESSAGE(Work)
};

class Idler : public Actor {
 public:
  using Protocol = actors::Protocol<Set, Get, Wait>;
  void on_start() override { set_receive_timeout(100ms); }
  void on(const ReceiveTimeout&) { ++timeouts_; }
  void on(const Set& m) { set_receive_timeout(std::chrono::milliseconds{m.to}); }
  std::int64_t on(const Get&) { return timeouts_; }
  Task<void> on(Wait) { co_await delay(1s); }

 private:
  std::int64_t timeouts_ = 0;
};

TEST_F(ReceiveTimeoutTest, FiresOnceUntilTheNextMessage) {
  auto idler = spawn<Idler>({});
  run();
  advance(99ms);
  EXPECT_EQ(ask(idler, Get{}).value(), 0);
  advance(99ms);
  EXPECT_EQ(ask(idler, Get{}).value(), 0);
  advance(100ms);
  EXPECT_EQ(ask(idler, Get{}).value(), 1);
  advance(1s);
  EXPECT_EQ(ask(idler, Get{}).value(), 2);
}

TEST_F(ReceiveTimeoutTest, CanBeChangedAndEnded) {
  auto idler = spawn<Idler>({});
  (void)idler.tell(Set{10});
  run();
  advance(11ms);
  EXPECT_EQ(ask(idler, Get{}).value(), 1);
  (void)idler.tell(Set{0});
  run();
  advance(10s);
  EXPECT_EQ(ask(idler, Get{}).value(), 1);
}

TEST_F(ReceiveTimeoutTest, DoesNotFireWhileACoroutineHoldsTheMailbox) {
  auto idler = spawn<Idler>({});
  (void)idler.tell(Wait{});
  run();
  advance(1s);
  EXPECT_EQ(ask(idler, Get{}).value(), 0);
}

/// Computes for two seconds and then refuses.
class Computer : public Actor {
 public:
  using Protocol = actors::Protocol<Work, Get>;
  explicit Computer(base::ManualClock* clock) : clock_(clock) {}
  void on_start() override { set_receive_timeout(1s); }
  void on(const ReceiveTimeout&) { ++timeouts_; }
  void on(const Work&) {
    clock_->advance(2s);
    throw Refusal{"no result"};
  }
  std::int64_t on(const Get&) { return timeouts_; }

 private:
  base::ManualClock* clock_;
  std::int64_t timeouts_ = 0;
};

TEST_F(ReceiveTimeoutTest, DoesNotFireRightAfterALongHandler) {
  auto computer = spawn<Computer>({}, &world.clock());
  (void)computer.tell(Work{});
  run();
  advance(999ms);
  EXPECT_EQ(ask(computer, Get{}).value(), 0);
  advance(1s);
  EXPECT_EQ(ask(computer, Get{}).value(), 1);
}

TEST_F(ReceiveTimeoutTest, DoesNotFireWhileMessagesWait) {
  auto computer = spawn<Computer>({}, &world.clock());
  run();
  auto timeouts = computer.ask(Get{}, 1min);
  world.clock().advance(2s);  // no worker was free during this time
  system.timers().run_due(world.now());
  run();
  EXPECT_EQ(timeouts.get().value(), 0);
}

/// Also does something every 100 ms.
class Keeper : public Actor {
 public:
  using Protocol = actors::Protocol<Wait, Get>;
  static constexpr bool reentrant = true;
  void on_start() override { set_receive_timeout(1s); }
  void on(const ReceiveTimeout&) { ++timeouts_; }
  Task<> on(Wait) {
    for (;;) {
      co_await delay(100ms);
    }
  }
  std::int64_t on(const Get&) { return timeouts_; }

 private:
  std::int64_t timeouts_ = 0;
};

TEST_F(ReceiveTimeoutTest, FiresWhileAReentrantCoroutineWaits) {
  auto keeper = spawn<Keeper>({});
  (void)keeper.tell(Wait{});
  run();
  advance(1s);
  EXPECT_EQ(ask(keeper, Get{}).value(), 1);
}

}  // namespace
}  // namespace troupe::actors
