#include <gtest/gtest.h>

#include "actors/testing/stepped_test.hpp"
#include "actors/testing/test_actors.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using namespace testing;

class StashTest : public testing::SteppedTest {};

struct Set {
  std::int64_t to = 0;
  TROUPE_MESSAGE(Set, to)
};
/// No actor here has a handler for it.
struct Knock {
  TROUPE_MESSAGE(Knock)
};

class Safe : public Actor {
 public:
  using Protocol = actors::Protocol<Open, Set, Get, Slam, Text, Wait>;
  void on_start() override { set_stash_max(3); }
  void on_restart(const std::string& why) override { log_ += "restarted after " + why + ";"; }
  void on(const Open&) {
    is_open_ = true;
    unstash_all();
  }
  void on(const Set& m) {
    if (!is_open_) {
      (void)stash(m);
      return;
    }
    log_ += std::to_string(m.to) + ";";
    is_open_ = m.to >= 0;
  }
  void on(const Get& m, ReplyTo<std::int64_t> reply) {
    if (!is_open_) {
      (void)stash(m, std::move(reply));
      return;
    }
    log_ += "get;";
    reply.send(1);
  }
  Task<void> on(Wait m) {
    if (!is_open_) {
      co_return;
    }
    log_ += "wait;";
    co_await delay(10ms);
    log_ += "waited;";
    (void)m;
  }
  void on(const Slam&) { throw std::runtime_error{"a slam"}; }
  std::string on(const Text&) { return log_; }

 private:
  bool is_open_ = false;
  std::string log_;
};

TEST_F(StashTest, StashedMessagesAreHandledBeforeTheMailboxAndInOrder) {
  auto safe = spawn<Safe>({});
  auto first = safe.ask(Set{1}, 5s);
  auto second = safe.ask(Get{}, 5s);
  run();
  EXPECT_FALSE(first.is_ready());
  (void)safe.tell(Open{});
  (void)safe.tell(Set{2});
  EXPECT_EQ(ask(safe, Text{}).value(), "1;get;2;");
  EXPECT_TRUE(first.get().ok());
  EXPECT_EQ(second.get().value(), 1);
}

TEST_F(StashTest, FullStashRefusesMessages) {
  auto safe = spawn<Safe>({});
  std::vector<Ask<void>> asks;
  for (int i = 0; i < 4; ++i) {
    asks.push_back(safe.ask(Set{i}, 5s));
  }
  (void)safe.tell(Set{4});
  run();
  ASSERT_TRUE(asks[3].is_ready());
  EXPECT_EQ(asks[3].get().error().outcome, base::Outcome::mailbox_full);
  EXPECT_EQ(dead(base::Outcome::mailbox_full), 2U);
  (void)safe.tell(Open{});
  EXPECT_EQ(ask(safe, Text{}).value(), "0;1;2;");
}

TEST_F(StashTest, MessagesMayBeStashedAgain) {
  auto safe = spawn<Safe>({});
  (void)safe.tell(Set{1});
  (void)safe.tell(Set{-1});
  (void)safe.tell(Set{2});
  (void)safe.tell(Open{});
  EXPECT_EQ(ask(safe, Text{}).value(), "1;-1;");
  (void)safe.tell(Open{});
  EXPECT_EQ(ask(safe, Text{}).value(), "1;-1;2;");
}

TEST_F(StashTest, StashSurvivesARestart) {
  world.allow_exception("a slam");
  auto safe = spawn<Safe>({});
  auto waiting = safe.ask(Set{1}, 30s);
  (void)safe.tell(Slam{});
  (void)safe.tell(Open{});
  run();
  advance(1s);
  EXPECT_EQ(ask(safe, Text{}).value(), "restarted after a slam;1;");
  EXPECT_TRUE(waiting.get().ok());
}

TEST_F(StashTest, StoppedActorFailsStashedRequestsAsNotRun) {
  auto safe = spawn<Safe>({});
  auto waiting = safe.ask(Set{1}, 30s);
  run();
  system.stop(safe);
  run();
  EXPECT_EQ(waiting.get().error().kind, AskError::Kind::not_run);
}

TEST_F(StashTest, StashedMessageKeepsItsSender) {
  auto safe = spawn<Safe>({});
  auto sender = spawn<Safe>({});
  run();
  EXPECT_TRUE(system.call(sender, [&] { (void)safe.tell(Set{1}); }));
  run();
  world.stop(safe);
  EXPECT_EQ(system.recent_dead_letters().back().sender, sender.id());
}

TEST_F(StashTest, StashedRequestExpires) {
  auto safe = spawn<Safe>({});
  auto waiting = safe.ask(Set{1}, 1s);
  advance(2s);
  (void)safe.tell(Open{});
  EXPECT_EQ(ask(safe, Text{}).value(), "");
  EXPECT_EQ(waiting.get().error().outcome, base::Outcome::expired);
}

TEST_F(StashTest, CancelledRequestInTheStashIsDropped) {
  auto safe = spawn<Safe>({});
  {
    const auto dropped = safe.ask(Set{1}, 5s);
    run();
  }
  (void)safe.tell(Open{});
  EXPECT_EQ(ask(safe, Text{}).value(), "");
  EXPECT_EQ(dead(base::Outcome::cancelled), 1U);
}

TEST_F(StashTest, RestartWithoutTheMailboxDropsTheStash) {
  world.allow_exception("a slam");
  auto safe = spawn<Safe>({.keep_mailbox = false});
  auto stashed = safe.ask(Set{1}, 5s);
  run();
  (void)safe.tell(Slam{});
  advance(1s);
  (void)safe.tell(Open{});
  EXPECT_EQ(ask(safe, Text{}).value(), "restarted after a slam;");
  EXPECT_EQ(stashed.get().error().kind, AskError::Kind::not_run);
}

struct Note {
  std::string text;
  TROUPE_MESSAGE(Note, text)
};

/// Stashes everything until it is opened.
class Drawer : public Actor {
 public:
  using Protocol = actors::Protocol<Open, Close, Note, Set, Text>;
  explicit Drawer(std::string* log) : log_(log) {}
  void on_start() override { set_stash_max(100, 2'000); }
  void on_restart(const std::string&) override { is_open_ = true; }
  void on(const Open&) {
    is_open_ = true;
    unstash_all();
  }
  void on(const Close&) { is_open_ = false; }
  void on(const Set&) { (void)stash(Knock{}); }
  void on(const Note& m) {
    if (!is_open_) {
      (void)stash(m);
      return;
    }
    *log_ += m.text + ";";
    if (m.text == "once" && log_->find(m.text) == log_->rfind(m.text)) {
      throw std::runtime_error{m.text};
    }
  }
  std::string on(const Text&) { return *log_; }
  void on_unhandled(Envelope&& message) { *log_ += std::string{message->type->name} + "?;"; }

 private:
  std::string* log_;
  bool is_open_ = false;
};

TEST_F(StashTest, StashContinuesAfterAMessageThatCrashes) {
  world.allow_exception("once");
  std::string log;
  auto drawer = spawn<Drawer>({}, &log);
  (void)drawer.tell(Note{"once"});
  (void)drawer.tell(Note{"then"});
  (void)drawer.tell(Open{});
  (void)drawer.tell(Note{"last"});
  run();
  advance(1s);
  EXPECT_EQ(log, "once;then;last;");
}

TEST_F(StashTest, StashedMessageWithoutAHandlerIsUnhandled) {
  std::string log;
  auto drawer = spawn<Drawer>({}, &log);
  (void)drawer.tell(Set{});
  (void)drawer.tell(Open{});
  run();
  EXPECT_EQ(log, "Knock?;");
}

TEST_F(StashTest, StashIsBoundedInBytes) {
  std::string log;
  auto drawer = spawn<Drawer>({}, &log);
  for (int round = 0; round < 2; ++round) {  // what was taken out makes room
    (void)drawer.tell(Note{std::string(1'500, 'a')});
    (void)drawer.tell(Note{std::string(1'500, 'b')});
    run();
    EXPECT_EQ(dead(base::Outcome::mailbox_full), round + 1U);
    (void)drawer.tell(Open{});
    (void)drawer.tell(Close{});
    run();
  }
  EXPECT_EQ(log.size(), 2U * 1'501U);
}

/// Stashes every note, and records the outcomes.
class Hoarder : public Actor {
 public:
  using Protocol = actors::Protocol<Note, Set, Open, Slam>;
  explicit Hoarder(std::vector<base::Outcome>* outcomes) : outcomes_(outcomes) {}
  void on(const Note& m) { outcomes_->push_back(stash(m)); }
  void on(const Set& m) { set_stash_max(static_cast<std::uint32_t>(m.to), 2'000); }
  void on(const Open&) {
    unstash_all();
    outcomes_->push_back(stash(Note{"behind them"}));
  }
  void on(const Slam&) { throw std::runtime_error{"a slam"}; }

 private:
  std::vector<base::Outcome>* outcomes_;
};

constexpr base::Outcome yes = base::Outcome::accepted;
constexpr base::Outcome full = base::Outcome::mailbox_full;

TEST_F(StashTest, UnstashedMessagesCountUntilHandled) {
  std::vector<base::Outcome> outcomes;
  auto hoarder = spawn<Hoarder>({}, &outcomes);
  (void)hoarder.tell(Set{2});
  (void)hoarder.tell(Note{"one"});
  (void)hoarder.tell(Note{"two"});
  (void)hoarder.tell(Open{});
  run();
  EXPECT_EQ(outcomes, (std::vector{yes, yes, full, yes, yes}));
}

TEST_F(StashTest, ByteBoundCountsMessagesStashedEarlier) {
  std::vector<base::Outcome> outcomes;
  auto hoarder = spawn<Hoarder>({}, &outcomes);
  (void)hoarder.tell(Note{std::string(1'500, 'a')});
  (void)hoarder.tell(Set{100});
  (void)hoarder.tell(Note{std::string(1'500, 'b')});
  run();
  EXPECT_EQ(outcomes, (std::vector{yes, full}));
}

TEST_F(StashTest, RestartWithoutTheStashFreesItsBytes) {
  world.allow_exception("a slam");
  std::vector<base::Outcome> outcomes;
  auto hoarder = spawn<Hoarder>({.keep_mailbox = false}, &outcomes);
  (void)hoarder.tell(Set{100});
  (void)hoarder.tell(Note{std::string(1'500, 'a')});
  (void)hoarder.tell(Slam{});
  advance(1s);
  (void)hoarder.tell(Note{std::string(1'500, 'b')});
  run();
  EXPECT_EQ(outcomes, (std::vector{yes, yes}));
}

/// Stashes messages, and handles them in a coroutine that waits.
class Slow : public Actor {
 public:
  using Protocol = actors::Protocol<Wait, Set, Open, Text>;
  void on(const Set& m) { (void)stash(Wait{}), (void)m; }
  void on(const Open&) { unstash_all(); }
  Task<void> on(Wait) {
    log_ += "(";
    co_await delay(10ms);
    log_ += ")";
  }
  std::string on(const Text&) { return log_; }

 private:
  std::string log_;
};

TEST_F(StashTest, CoroutinesOfStashedMessagesRunOneAtATime) {
  auto slow = spawn<Slow>({});
  (void)slow.tell(Set{});
  (void)slow.tell(Set{});
  (void)slow.tell(Set{});
  (void)slow.tell(Open{});
  EXPECT_EQ(ask(slow, Text{}).value(), "()()()");
}

}  // namespace
}  // namespace troupe::actors
