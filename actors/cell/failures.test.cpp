#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "actors/testing/stepped_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

struct Hit {
  using Reply = std::int64_t;
  std::string text;
  TROUPE_MESSAGE(Hit, text)
};
struct Meet {
  AnyRef actor;
  TROUPE_MESSAGE(Meet, actor)
};
struct End {
  TROUPE_MESSAGE(End)
};

class ActorFailures : public testing::SteppedTest {
 protected:
  void TearDown() override {
    system.stop_all([] {});
    advance(1min);
    for (const auto& proceed : std::exchange(held_back, {})) {
      proceed();
    }
    run();
    SteppedTest::TearDown();
    EXPECT_EQ(system.actor_count(), 0U);
  }

  std::vector<std::function<void()>> held_back;
};

/// Throws what its messages say.
class Moody : public Actor {
 public:
  using Protocol = actors::Protocol<Hit, End>;
  explicit Moody(int* hits) : hits_(hits) {}
  std::int64_t on(const Hit& m) {
    ++*hits_;
    if (m.text == "throw 42") {
      throw 42;
    }
    if (m.text == "once" && *hits_ == 1) {
      throw std::runtime_error{"the first time"};
    }
    if (m.text == "always") {
      throw std::runtime_error{"as always"};
    }
    return *hits_;
  }
  void on(const End&) { stop(); }

 private:
  int* hits_;
};

TEST_F(ActorFailures, AnyExceptionIsAFailure) {
  world.allow_exception("not a std::exception");
  int hits = 0;
  const auto moody = system.spawn<Moody>({}, &hits).value();
  auto failed = moody.ask(Hit{"throw 42"}, 1s);
  run();
  EXPECT_EQ(failed.get().error().reason,
            "the actor crashed: something that is not a std::exception was thrown");
  auto answered = moody.ask(Hit{"fine"}, 1s);
  advance(500ms);
  EXPECT_EQ(answered.get().value(), 2);
}

TEST_F(ActorFailures, MessageThatCrashesItsActorIsDropped) {
  world.allow_exception("the first time");
  int hits = 0;
  const auto moody = system.spawn<Moody>({}, &hits).value();
  auto failed = moody.ask(Hit{"once"}, 2s);
  auto next = moody.ask(Hit{"after it"}, 2s);
  advance(1s);
  EXPECT_EQ(failed.get().error().kind, AskError::Kind::may_have_run);
  EXPECT_EQ(next.get().value(), 2);
}

/// Waits before it throws.
class Hesitant : public Actor {
 public:
  using Protocol = actors::Protocol<Hit>;
  explicit Hesitant(int* hits) : hits_(hits) {}
  Task<std::int64_t> on(Hit m) {
    ++*hits_;
    co_await delay(10ms);
    throw std::runtime_error{m.text};
  }

 private:
  int* hits_;
};

TEST_F(ActorFailures, MessageWhoseCoroutineCrashesIsDropped) {
  world.allow_exception("trouble");
  int hits = 0;
  const auto hesitant = system.spawn<Hesitant>({}, &hits).value();
  auto failed = hesitant.ask(Hit{"trouble"}, 2s);
  advance(1s);
  EXPECT_EQ(failed.get().error().kind, AskError::Kind::may_have_run);
  EXPECT_EQ(hits, 1);
}

TEST_F(ActorFailures, RestartWithoutTheMailboxStartsEmpty) {
  world.allow_exception("as always");
  int hits = 0;
  const auto moody = system.spawn<Moody>({.keep_mailbox = false}, &hits).value();
  EXPECT_EQ(moody.tell(Hit{"always"}), base::Outcome::accepted);
  auto lost = moody.ask(Hit{"fine"}, 2s);
  advance(1s);
  EXPECT_EQ(lost.get().error().kind, AskError::Kind::not_run);
  EXPECT_EQ(hits, 1);
  EXPECT_EQ(moody.tell(Hit{"fine"}), base::Outcome::accepted);
  run();
  EXPECT_EQ(hits, 2);
}

TEST_F(ActorFailures, RestartWithoutTheMailboxKeepsMessagesSentDuringTheBackoff) {
  world.allow_exception("the first time");
  int hits = 0;
  int left = 0;
  AnyRef again;
  SpawnOptions options{.keep_mailbox = false};
  options.on_left = [&](Envelope&& message) {
    if (++left < 100) {
      (void)again.pass_on(std::move(message));
    }
  };
  const auto moody = system.spawn<Moody>(std::move(options), &hits).value();
  again = moody;
  EXPECT_EQ(moody.tell(Hit{"once"}), base::Outcome::accepted);
  EXPECT_EQ(moody.tell(Hit{"fine"}), base::Outcome::accepted);
  EXPECT_EQ(moody.tell(Hit{"fine"}), base::Outcome::accepted);
  advance(1s);
  EXPECT_EQ(left, 2);
  EXPECT_EQ(hits, 3);
}

class BadAtBoth : public Actor {
 public:
  using Protocol = actors::Protocol<End>;
  explicit BadAtBoth(bool at_start) {
    if (at_start) {
      throw_in_start_ = true;
    }
  }
  void on_start() override {
    if (throw_in_start_) {
      throw std::runtime_error{"in on_start"};
    }
  }
  void on_stop(ExitReason) override { throw 1; }
  void on(const End&) { stop(); }

 private:
  bool throw_in_start_ = false;
};

TEST_F(ActorFailures, OnStartThatThrowsIsAFailure) {
  world.allow_exception("in on_start");
  const auto bad = system.spawn<BadAtBoth>({.restart = {.restarts_max = 1}}, true).value();
  advance(1s);
  EXPECT_EQ(bad.tell(End{}), base::Outcome::stopped);
}

class Reluctant : public Actor {
 public:
  using Protocol = actors::Protocol<End>;
  Reluctant() { throw Refusal{"not today"}; }
  void on(const End&) {}
};

TEST_F(ActorFailures, RefusalInOnStartIsAFailure) {
  world.allow_exception("not today");
  const auto reluctant =
      system.spawn<Reluctant>({.restart = {.restart = Restart::temporary}}).value();
  auto asked = reluctant.ask(End{}, 1s);
  advance(2s);
  EXPECT_FALSE(asked.get().ok());
  EXPECT_EQ(reluctant.tell(End{}), base::Outcome::stopped);
}

TEST_F(ActorFailures, ActorEndsAlthoughOnStopThrows) {
  world.allow_exception("not a std::exception");
  const auto bad = system.spawn<BadAtBoth>({}, false).value();
  EXPECT_EQ(bad.tell(End{}), base::Outcome::accepted);
  run();
  EXPECT_EQ(bad.tell(End{}), base::Outcome::stopped);
}

class HoldsItself : public Actor {
 public:
  using Protocol = actors::Protocol<End, Meet>;
  void on(const Meet& m) { own_ = ActorRef<HoldsItself>{m.actor}; }
  void on(const End&) {
    own_ = {};
    stop();
  }

 private:
  ActorRef<HoldsItself> own_;
};

TEST_F(ActorFailures, AnActorMayDestroyTheLastReferenceToItself) {
  {
    auto holder = system.spawn<HoldsItself>({}).value();
    EXPECT_EQ(holder.tell(Meet{holder}), base::Outcome::accepted);
    EXPECT_EQ(holder.tell(End{}), base::Outcome::accepted);
  }
  run();
  EXPECT_EQ(system.actor_count(), 0U);
}

/// Keeps the right to answer one request until another message throws.
class Forgetful : public Actor {
 public:
  using Protocol = actors::Protocol<Hit>;
  void on(const Hit& m, ReplyTo<std::int64_t> reply) {
    if (m.text == "keep") {
      kept_ = std::move(reply);
      return;
    }
    const ReplyTo<std::int64_t> lost = std::move(kept_);
    throw Refusal{"not you"};
  }

 private:
  ReplyTo<std::int64_t> kept_;
};

TEST_F(ActorFailures, ExceptionAnswersOnlyTheHandledRequest) {
  const auto forgetful = system.spawn<Forgetful>({}).value();
  auto asked = forgetful.ask(Hit{"keep"}, 5s);
  auto refused = forgetful.ask(Hit{"throw"}, 5s);  // by the same deadline
  run();
  ASSERT_TRUE(asked.is_ready());
  EXPECT_EQ(asked.get().error().reason, "the actor let go of the request without an answer");
  ASSERT_TRUE(refused.is_ready());
  EXPECT_EQ(refused.get().error().text(), "not you");
}

// Watching.

/// Crashes when it is told to, and keeps what it hears in spite of that.
class Watcher : public Actor {
 public:
  using Protocol = actors::Protocol<Meet, Hit>;
  explicit Watcher(std::vector<Terminated>* heard) : heard_(heard) {}
  void on(const Meet& m) { watch(m.actor); }
  std::int64_t on(const Hit& m) { throw std::runtime_error{m.text}; }
  void on(const Terminated& notice) { heard_->push_back(notice); }

 private:
  std::vector<Terminated>* heard_;
};

TEST_F(ActorFailures, RestartedWatcherGetsMissedTerminatedNotices) {
  world.allow_exception("trouble");
  world.allow_exception("as always");
  std::vector<Terminated> heard;
  const auto watcher = system.spawn<Watcher>({}, &heard).value();
  int hits = 0;
  const auto watched =
      system.spawn<Moody>({.restart = {.restart = Restart::temporary}}, &hits).value();
  EXPECT_EQ(watcher.tell(Meet{watched}), base::Outcome::accepted);
  run();
  EXPECT_EQ(watcher.tell(Hit{"trouble"}), base::Outcome::accepted);
  run();  // it now waits for its restart
  EXPECT_EQ(watched.tell(Hit{"always"}), base::Outcome::accepted);
  run();
  EXPECT_TRUE(heard.empty());
  advance(1s);
  ASSERT_EQ(heard.size(), 1U);
  EXPECT_EQ(heard[0].actor, AnyRef{watched});
  EXPECT_EQ(heard[0].reason, ExitReason::crashed);
}

// Time to end.

class Held : public Actor {
 public:
  using Protocol = actors::Protocol<>;
};

/// Its first child never goes on after its end, until the test lets it.
class Family : public Actor {
 public:
  using Protocol = actors::Protocol<Hit, End>;
  void on_start() override {
    SpawnOptions held{.stop_timeout = 3s};
    held.on_exit = [](ExitReason, std::function<void()> proceed) {
      held_back->push_back(std::move(proceed));
    };
    (void)spawn<Held>(std::move(held));
    (void)spawn<Held>({});
  }
  std::int64_t on(const Hit& m) {
    if (!m.text.empty()) {
      throw std::runtime_error{m.text};
    }
    return 1;
  }
  void on(const End&) { stop(); }

  static inline std::vector<std::function<void()>>* held_back = nullptr;
};

TEST_F(ActorFailures, AbandonsAChildThatDoesNotStopInTime) {
  Family::held_back = &held_back;
  const auto family = system.spawn<Family>({}).value();
  run();
  EXPECT_EQ(family.tell(End{}), base::Outcome::accepted);
  advance(2900ms);
  EXPECT_EQ(system.actor_count(), 2U);  // the family and the child that is held
  advance(200ms);
  EXPECT_EQ(system.actor_count(), 1U);
}

TEST_F(ActorFailures, RestartWaitsForChildrenUntilTheirDeadline) {
  world.allow_exception("trouble");
  Family::held_back = &held_back;
  const auto family = system.spawn<Family>({}).value();
  run();
  auto crashed = family.ask(Hit{"trouble"}, 10s);
  auto next = family.ask(Hit{}, 10s);
  advance(2900ms);
  EXPECT_FALSE(next.is_ready());
  advance(200ms);
  EXPECT_TRUE(next.is_ready());
}

class Restless : public Actor {
 public:
  using Protocol = actors::Protocol<End>;
  explicit Restless(int* starts) { ++*starts; }
  void on(const End&) { stop(); }
};

TEST_F(ActorFailures, PermanentActorRestartsAfterItStops) {
  int starts = 0;
  const auto restless =
      system.spawn<Restless>({.restart = {.restart = Restart::permanent}}, &starts).value();
  EXPECT_EQ(restless.tell(End{}), base::Outcome::accepted);
  advance(1s);
  EXPECT_EQ(starts, 2);
  system.stop(restless);
  advance(1s);
  EXPECT_EQ(starts, 2);
}

}  // namespace
}  // namespace troupe::actors
