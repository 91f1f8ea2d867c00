#include <gtest/gtest.h>

#include <limits>

#include "actors/testing/stepped_test.hpp"
#include "actors/testing/test_actors.hpp"

// Extreme options, and mistakes of users.

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using namespace testing;

constexpr base::Duration forever = base::Duration::max();

class ActorOptions : public testing::SteppedTest {};

struct Tick {
  TROUPE_MESSAGE(Tick)
};
struct Begin {
  TROUPE_MESSAGE(Begin)
};
struct Begun {
  using Reply = bool;
  TROUPE_MESSAGE(Begun)
};

class Ticks : public Actor {
 public:
  using Protocol = actors::Protocol<Tick, Get>;
  void on(const Tick&) { ++count_; }
  std::int64_t on(const Get&) { return count_; }

 private:
  std::int64_t count_ = 0;
};

class Slow : public Actor {
 public:
  using Protocol = actors::Protocol<Get, Tick>;
  Task<std::int64_t> on(Get) {
    co_await delay(1min);
    co_return 7;
  }
  void on(const Tick&) {}
};

// Timeouts that never end.

TEST_F(ActorOptions, AskWithoutADeadlineWaitsForItsReply) {
  auto slow = spawn<Slow>({});
  auto asked = slow.ask(Get{}, forever);
  run();
  EXPECT_FALSE(asked.is_ready());
  advance(1min);
  EXPECT_EQ(asked.get().value(), 7);
}

TEST_F(ActorOptions, TellWithinForeverIsHandled) {
  auto ticks = spawn<Ticks>({});
  EXPECT_EQ(ticks.tell_within(forever, Tick{}), base::Outcome::accepted);
  EXPECT_EQ(ask(ticks, Get{}).value(), 1);
}

class Patient : public Actor {
 public:
  using Protocol = actors::Protocol<Begin, Get, Tick>;
  explicit Patient(ActorRef<Slow> slow) : slow_(slow) {}
  Task<> on(Begin) {
    after(forever, Tick{});
    const Tick tick;
    auto sending = slow_.send(tick, forever);
    sent_ = co_await sending;
    const auto got = co_await slow_.ask(Get{}, forever);
    got_ = got.ok() ? got.value() : -1;
    co_await delay(forever);
    got_ = -2;
  }
  void on(const Tick&) { got_ = -3; }
  static inline base::Outcome sent_ = base::Outcome::expired;
  static inline std::int64_t got_ = 0;
  std::int64_t on(const Get&) { return got_; }

 private:
  ActorRef<Slow> slow_;
};

TEST_F(ActorOptions, AwaitWithoutADeadlineKeepsWaiting) {
  auto slow = spawn<Slow>({.mailbox_messages_max = 1});
  auto first = slow.ask(Get{}, 5min);
  run();
  EXPECT_EQ(slow.tell(Tick{}), base::Outcome::accepted);  // now the mailbox is full
  auto patient = spawn<Patient>({}, slow);
  EXPECT_EQ(patient.tell(Begin{}), base::Outcome::accepted);
  advance(30min);
  EXPECT_EQ(first.get().value(), 7);
  EXPECT_EQ(Patient::sent_, base::Outcome::accepted);
  EXPECT_EQ(Patient::got_, 7);
}

// Mailboxes.

TEST_F(ActorOptions, UnlimitedMailboxTakesMessages) {
  auto ticks = spawn<Ticks>({.mailbox_messages_max = std::numeric_limits<std::uint32_t>::max()});
  for (int i = 0; i < 100; ++i) {
    ASSERT_EQ(ticks.tell(Tick{}), base::Outcome::accepted) << i;
  }
  EXPECT_EQ(ask(ticks, Get{}).value(), 100);
}

TEST_F(ActorOptions, MailboxOfSizeZeroHoldsOneMessage) {
  for (const Overflow overflow : {Overflow::wait, Overflow::drop_newest}) {
    auto ticks = spawn<Ticks>({.mailbox_messages_max = 0, .overflow = overflow});
    EXPECT_EQ(ticks.tell(Tick{}), base::Outcome::accepted);
    run();
    EXPECT_EQ(ask(ticks, Get{}).value(), 1);
  }
}

// Repeated timers.

class Clockwork : public Actor {
 public:
  using Protocol = actors::Protocol<Begin, Tick, Get>;
  explicit Clockwork(base::Duration interval) : interval_(interval) {}
  void on(const Begin&) { every(interval_, Tick{}); }
  void on(const Tick&) { ++count_; }
  std::int64_t on(const Get&) { return count_; }

 private:
  base::Duration interval_;
  std::int64_t count_ = 0;
};

TEST_F(ActorOptions, RepeatedTimerDoesNotDrift) {
  auto clockwork = spawn<Clockwork>({}, 10ms);
  EXPECT_EQ(clockwork.tell(Begin{}), base::Outcome::accepted);
  run();
  // Each timer runs 3 ms late. If the delays added up, ten intervals would give only seven ticks.
  for (int i = 0; i < 10; ++i) {
    world.clock().advance(i == 0 ? 13ms : 10ms);
    (void)system.timers().run_due(world.now());
    run();
  }
  EXPECT_EQ(ask(clockwork, Get{}).value(), 10);
  // Missed ticks are left out: one tick for 103 to 203 ms, the next ones at 210 and 220 ms.
  world.clock().advance(100ms);
  (void)system.timers().run_due(world.now());
  run();
  EXPECT_EQ(ask(clockwork, Get{}).value(), 11);
  advance(17ms);
  EXPECT_EQ(ask(clockwork, Get{}).value(), 13);
}

TEST_F(ActorOptions, TimerWithoutAnIntervalFailsTheActor) {
  world.allow_exception("every() needs an interval");
  auto clockwork = spawn<Clockwork>({}, 0ms);
  const auto asked = ask(clockwork, Begin{});
  ASSERT_FALSE(asked.ok());
  EXPECT_EQ(asked.error().reason, "the actor crashed: every() needs an interval longer than 0");
}

class Alarmed : public Actor {
 public:
  using Protocol = actors::Protocol<Begin, Tick, Get, Begun>;
  explicit Alarmed(std::int64_t* ticks) : ticks_(ticks) {}
  void on(const Begin&) {
    once_ = after(1h, Tick{});
    every(10ms, Tick{});
  }
  void on(const Tick&) { ++*ticks_; }
  std::int64_t on(const Get&) { throw std::runtime_error{"alarmed"}; }
  bool on(const Begun&) {
    cancel(once_);
    return true;
  }

 private:
  TimerId once_{};
  std::int64_t* ticks_;
};

TEST_F(ActorOptions, TimersEndWhenCancelledAndWithTheirActor) {
  std::int64_t ticks = 0;
  const std::size_t before = system.timers().size();
  auto alarmed = spawn<Alarmed>({}, &ticks);
  EXPECT_EQ(alarmed.tell(Begin{}), base::Outcome::accepted);
  run();
  EXPECT_EQ(system.timers().size(), before + 2);
  EXPECT_EQ(alarmed.tell(Begun{}), base::Outcome::accepted);
  run();
  EXPECT_EQ(system.timers().size(), before + 1);
  advance(100ms);
  EXPECT_EQ(ticks, 10);
  system.stop(alarmed);
  run();
  EXPECT_EQ(system.timers().size(), before);
}

TEST_F(ActorOptions, TimersDoNotSurviveARestart) {
  world.allow_exception("alarmed");
  std::int64_t ticks = 0;
  const std::size_t before = system.timers().size();
  auto alarmed = spawn<Alarmed>({}, &ticks);
  EXPECT_EQ(alarmed.tell(Begin{}), base::Outcome::accepted);
  EXPECT_EQ(alarmed.tell(Get{}), base::Outcome::accepted);
  run();
  advance(2h);
  EXPECT_EQ(ticks, 0);
  EXPECT_EQ(system.timers().size(), before);
  system.stop(alarmed);
  run();
}

// Results that do not hold the value.

class Careless : public Actor {
 public:
  using Protocol = actors::Protocol<Get, Begin, Begun, Tick>;
  explicit Careless(ActorRef<Ticks> gone) : gone_(gone) {}
  Task<std::int64_t> on(Get) {
    const Get question;
    auto asking = gone_.ask(question);
    const auto answer = co_await asking;
    co_return answer.value();
  }
  void on(const Begin&) { set_receive_timeout(1s); }
  void on(const Tick&) { watch(gone_); }
  bool on(const Begun&) { return true; }

 private:
  ActorRef<Ticks> gone_;
};

TEST_F(ActorOptions, ReadingTheValueOfAFailedAskFailsTheActor) {
  world.allow_exception("value() of a failed result");
  auto gone = spawn<Ticks>({});
  system.stop(gone);
  run();
  auto careless = spawn<Careless>({}, gone);
  const auto asked = ask(careless, Get{});
  ASSERT_FALSE(asked.ok());
  EXPECT_EQ(asked.error().reason,
            "the actor crashed: value() of a failed result: not_run (stopped): the message was "
            "not accepted");
  EXPECT_TRUE(ask(careless, Begun{}).value());  // restarted
}

TEST_F(ActorOptions, ReceiveTimeoutWithoutAHandlerFailsTheActor) {
  world.allow_exception("set_receive_timeout() wants a handler");
  auto careless = spawn<Careless>({}, ActorRef<Ticks>{});
  const auto asked = ask(careless, Begin{});
  ASSERT_FALSE(asked.ok());
  EXPECT_TRUE(asked.error().reason.starts_with("the actor crashed: set_receive_timeout() wants"))
      << asked.error().reason;
  EXPECT_TRUE(ask(careless, Begun{}).value());
}

TEST_F(ActorOptions, WatchWithoutAHandlerFailsTheActor) {
  world.allow_exception("watch() wants a handler");
  auto careless = spawn<Careless>({}, spawn<Ticks>({}));
  const auto asked = ask(careless, Tick{});
  ASSERT_FALSE(asked.ok());
  EXPECT_EQ(asked.error().reason,
            "the actor crashed: watch() wants a handler `on(const Terminated&)`");
  EXPECT_TRUE(ask(careless, Begun{}).value());
}

class Watcher : public Actor {
 public:
  using Protocol = actors::Protocol<Begin, Get>;
  void on(const Begin&) { watch(AnyRef{}); }
  std::int64_t on(const Get&) { return told_; }
  void on(const Terminated& notice) {
    told_ += !notice.actor && notice.reason == ExitReason::no_such_actor ? 1 : 100;
  }

 private:
  std::int64_t told_ = 0;
};

TEST_F(ActorOptions, WatchingAnEmptyReferenceNotifiesAtOnce) {
  auto watcher = spawn<Watcher>({});
  EXPECT_EQ(watcher.tell(Begin{}), base::Outcome::accepted);
  run();
  EXPECT_EQ(ask(watcher, Get{}).value(), 1);
}

TEST_F(ActorOptions, ExceptionsInHooksAreContained) {
  world.allow_exception("not a std::exception");
  world.allow_exception("at the exit");
  auto slow = spawn<Slow>(
      {.on_exit = [](ExitReason, const auto&) { throw std::runtime_error{"at the exit"}; },
       .on_left = [](Envelope&&) { throw 42; }});
  auto asked = slow.ask(Get{}, forever);
  run();
  auto queued = slow.ask(Get{}, forever);
  world.stop(slow);
  EXPECT_EQ(system.actor_count(), 0U);
  ASSERT_TRUE(queued.is_ready());
  EXPECT_EQ(queued.get().error().kind, AskError::Kind::not_run);
}

}  // namespace
}  // namespace troupe::actors
