#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <stdexcept>
#include <string>
#include <unordered_set>

#include "actors/testing/test_system.hpp"

namespace troupe::actors::sessions_test {
namespace {

using namespace std::chrono_literals;

struct Word {
  std::string text;
  base::Duration takes{};
  TROUPE_MESSAGE(Word, text, takes)
};
struct Nod {
  TROUPE_MESSAGE(Nod)
};
struct Cue {
  TROUPE_MESSAGE(Cue)
};
struct Unlisted {
  TROUPE_MESSAGE(Unlisted)
};

class Guest;
using Deed = std::function<void(Guest&)>;
struct Script {
  Deed at_start = [](Guest& /*me*/) {};
  Deed on_cue;
  std::string heard;
};

class Guest : public Actor {
 public:
  using Protocol = actors::Protocol<Word, Nod, Cue>;
  using Actor::after, Actor::every, Actor::set_receive_timeout, Actor::stash, Actor::subscribe;
  using Actor::handle_first, Actor::self, Actor::start, Actor::unsubscribe;
  explicit Guest(Script* script) : script_(*script) {}
  void on_start() override { script_.at_start(*this); }
  void on(const Cue& /*cue*/) { script_.on_cue(*this); }
  void on(const Nod& /*nod*/) { script_.heard += "+"; }
  void on(const ReceiveTimeout& /*timeout*/) { script_.heard += "!"; }
  Task<> on(Word m) {
    if (m.takes > 0s) {
      co_await delay(m.takes);
    }
    script_.heard += m.text;
  }

 private:
  Script& script_;
};

class Hoarder : public Actor {
 public:
  using Protocol = actors::Protocol<Cue>;
  void on(const Cue& /*cue*/) { hoard_.resize(detail::stored_bytes_max + 1); }

 private:
  std::string hoard_;
  TROUPE_STATE(hoard_)
};

class SessionTools : public ::testing::Test {
 protected:
  SessionTools() {
    test.host<Guest>("guest/*", {}, &other);
    guest = test.spawn<Guest>({}, &script);
  }
  bool act(Deed deed) {
    script.on_cue = std::move(deed);
    const bool is_done = test.ask(guest, Cue{}).ok();
    test.run_until_idle();
    return is_done;
  }
  std::string heard_after(base::Duration time) {
    test.advance(time);
    return std::exchange(script.heard, {});
  }
  std::string heard_of_topics() {
    test.publish("a", Word{"a"});
    test.publish("a", Nod{});
    test.publish("ab", Word{"b"});
    return heard_after(1s);
  }
  std::string log_of(const Deed& deed) {
    ::testing::internal::CaptureStderr();
    act(deed);
    return ::testing::internal::GetCapturedStderr();
  }

  Script script;
  Script other;
  testing::TestSystem test;
  ActorRef<Guest> guest;
};

TEST_F(SessionTools, UnsubscribeEndsOneTypeOrAllOfOneTopicAndOneActor) {
  EXPECT_TRUE(act([](Guest& me) { me.unsubscribe("before any subscription"); }));
  other.at_start = [](Guest& me) {
    me.subscribe<Word>("a");
    me.subscribe<Nod>("a");
    me.subscribe<Word>("ab");
  };
  act(other.at_start);
  test.spawn<Guest>({}, &other);
  act([](Guest& me) { me.unsubscribe<Word>("a"); });
  EXPECT_EQ(heard_of_topics(), "+b");
  act(other.at_start);
  EXPECT_EQ(heard_of_topics(), "a+b");
  act([](Guest& me) { me.unsubscribe("a"); });
  EXPECT_EQ(heard_of_topics(), "b");
  act([](Guest& me) { me.unsubscribe("ab"); });
  EXPECT_EQ(heard_of_topics(), "");
  EXPECT_EQ(other.heard, "a+ba+ba+ba+b");
}

TEST_F(SessionTools, RefuseAForeignFirstMessage) {
  act([](Guest& me) { EXPECT_THROW(me.handle_first(Unlisted{}), std::logic_error); });
}

TEST_F(SessionTools, FirstMessageIsAwaitedOnceBeforeMailboxAndStash) {
  test.allow_exception("a bug");
  test.allow_exception("a failed start");
  int starts = 0;
  script.at_start = [&](Guest& me) {
    me.handle_first(Word{"load ", 1s});
    if (++starts == 2) {
      throw std::runtime_error{"a failed start"};
    }
  };
  (void)guest.tell(Word{"mail"});
  EXPECT_EQ(heard_after(2s), "load mail");
  act([](Guest& me) {
    (void)me.stash(Word{"stash"});
    throw std::runtime_error{"a bug"};
  });
  EXPECT_EQ(heard_after(5s), "load stash");
  EXPECT_EQ(starts, 3);
}

TEST_F(SessionTools, TicksKeepAPlainReceiveTimeoutAway) {
  act([](Guest& me) {
    me.every(100ms, Word{});
    me.set_receive_timeout(1s);
  });
  EXPECT_EQ(heard_after(5s), "");
}

TEST_F(SessionTools, ReceiveTimeoutIgnoresQuickAndSlowTicks) {
  for (const bool by_priority : {false, true}) {
    for (const base::Duration takes : {0ms, 50ms, 150ms}) {
      guest = test.spawn<Guest>({.mailbox_by_priority = by_priority}, &script);
      act([takes](Guest& me) {
        me.every(100ms, Word{"", takes});
        me.after(500ms, Word{});
        me.set_receive_timeout(1s, {.ignores_timers = true});
      });
      EXPECT_EQ(heard_after(999ms), "");
      EXPECT_EQ(heard_after(400ms), "!");
      EXPECT_EQ(heard_after(5s), "");
      (void)guest.tell(Word{"long", 3s});
      EXPECT_EQ(heard_after(3999ms), "long");
      EXPECT_EQ(heard_after(700ms), "!");
      test.stop(guest);
    }
  }
}

TEST_F(SessionTools, ReceiveTimeoutSeesAMessageBehindATick) {
  act([](Guest& me) {
    me.after(100ms, Word{"", 2s});
    me.set_receive_timeout(1s, {.ignores_timers = true});
  });
  test.advance(500ms);
  (void)guest.tell(Nod{});
  EXPECT_EQ(heard_after(2500ms), "+");
  EXPECT_EQ(heard_after(200ms), "!");
}

TEST_F(SessionTools, ReceiveTimeoutMayBeSetByATick) {
  act([](Guest& me) {
    me.set_receive_timeout(1h, {.ignores_timers = true});
    me.after(1s, Cue{});
  });
  script.on_cue = [](Guest& me) { me.set_receive_timeout(1s, {.ignores_timers = true}); };
  EXPECT_EQ(heard_after(1999ms), "");
  EXPECT_EQ(heard_after(2ms), "!");
}

TEST_F(SessionTools, ReferencesAreKeys) {
  const std::unordered_set<AnyRef> all{guest, test.spawn<Guest>({}, &other), guest, {}};
  EXPECT_EQ(all.size(), 3U);
  EXPECT_TRUE(all.contains(guest));
}

TEST_F(SessionTools, ReferencesToOneSpawnedNameAreOneKey) {
  std::unordered_set<AnyRef> all;
  other.on_cue = [&all](Guest& me) { all.insert(me.self()); };
  for (int life = 0; life < 2; ++life) {
    const auto ada = test.spawn<Guest>({.name = "ada"}, &other);
    (void)ada.tell(Cue{});
    test.run_until_idle();
    all.insert({ada, test.find<Guest>("ada")});
    test.system().stop(ada);
    test.run_until_idle();
  }
  EXPECT_EQ(all.size(), 1U);
}

TEST_F(SessionTools, StartTakesAKeyThatEndsInASlash) {
  act([](Guest& me) {
    EXPECT_TRUE(me.start<Guest>("guest", "https://example.org/"));
    EXPECT_TRUE(me.start<Guest>("guest/https://example.org/"));
    EXPECT_THROW((void)me.start<Guest>("guest", ""), Refusal);
    EXPECT_THROW((void)me.start<Guest>("hotel/guest", ""), Refusal);
    EXPECT_THROW((void)me.start<Guest>("hotel/guest/"), Refusal);
  });
}

TEST_F(SessionTools, TimerOutsideOfTheProtocolThrows) {
  test.allow_exception("a timer wants");
  EXPECT_EQ(log_of([](Guest& me) { me.every(1h, Nod{}); }), "");
  for (const Deed& deed : {Deed{[](Guest& me) { me.every(1h, Unlisted{}); }},
                           Deed{[](Guest& me) { me.after(1h, Unlisted{}); }}}) {
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, "wants Unlisted in the Protocol of Guest",
                        log_of(deed));
  }
}

TEST_F(SessionTools, CrashNamesAFailedSave) {
  test.allow_exception("its state would take");
  const ActorRef<Hoarder> hoarder = test.spawn<Hoarder>({});
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "(saving its state threw std::length_error)",
                      log_of([&](Guest& /*me*/) { (void)hoarder.tell(Cue{}); }));
}

TEST_F(SessionTools, CrashNamesMessageAndExceptionAndOnceTheCure) {
  test.allow_exception("map::at");
  const Deed look_up = [](Guest& /*me*/) { (void)std::map<int, int>{}.at(1); };
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "throw troupe::Refusal", log_of(look_up));
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "(its handler of Cue threw std::out_of_range)",
                      log_of(look_up));
}

}  // namespace
}  // namespace troupe::actors::sessions_test
