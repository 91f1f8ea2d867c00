#include <gtest/gtest.h>

#include <stdexcept>
#include <string>

#include "actors/system/observer.hpp"
#include "actors/testing/memory_store.hpp"
#include "actors/testing/test_system.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

struct Ring {
  std::string text;
  TROUPE_MESSAGE(Ring, text)
};
struct SlowRing {
  bool refuses = false;
  TROUPE_MESSAGE(SlowRing, refuses)
};
struct Act {
  using Reply = std::string;
  TROUPE_MESSAGE(Act)
};

struct Bell;
struct Script {
  std::function<void(Bell&)> act;
  std::function<void(Bell&)> on_ring = [](Bell&) {};
  std::function<void(Bell&)> on_start = [](Bell&) {};
  int starts = 0;
  int rings = 0;
};

struct Bell : Actor {
  using Protocol = actors::Protocol<Act, Ring, SlowRing>;
  using Actor::cancel_reminder, Actor::erase_state, Actor::remind, Actor::stash, Actor::stop,
      Actor::unstash_all, Actor::wall_now;
  explicit Bell(Script* given) : script(*given) { ++script.starts; }
  void on_start() override { script.on_start(*this); }
  std::string on(const Act&) {
    script.act(*this);
    return heard + (marks.empty() ? "" : marks.at(1));
  }
  void on(const Ring& m) {
    ++script.rings;
    heard += m.text;
    script.on_ring(*this);
  }
  Task<> on(SlowRing m) {
    std::string& mark = marks[1];
    mark += "(";
    co_await delay(1s);
    mark += ")";
    if (m.refuses) {
      throw Refusal{"no"};
    }
  }
  Script& script;
  std::string heard;
  StoredMap<int, std::string> marks;
  TROUPE_STATE(heard, marks)
};

class Remind : public ::testing::Test {
 protected:
  Remind() { system_.host<Bell>("bell/*", {.idle = 5s, .store = &store_}, &script_); }
  std::string act(const std::function<void(Bell&)>& function = [](Bell&) {}) {
    script_.act = function;
    return system_.ask(system_.find<Bell>("bell/1"), Act{}).value_or("failed");
  }
  std::string heard_after(base::Duration time) {
    system_.advance(time);
    return act();
  }
  bool has_row() {
    bool is_there = false;
    store_.read("bell/1", [&](const auto& state) { is_there = state.ok(); });
    return is_there;
  }

  Script script_;
  troupe::testing::MemoryStore store_;
  troupe::testing::TestSystem system_;
};

TEST_F(Remind, WakesASleepingActorOnTimeAndOnce) {
  act([](Bell& bell) { bell.remind(24h, Ring{"a"}); });
  system_.advance(24h - 1ms);
  EXPECT_EQ(script_.rings, 0);
  system_.advance(1ms);
  EXPECT_EQ(script_.rings, 1);
  EXPECT_EQ(script_.starts, 2);
  EXPECT_EQ(heard_after(48h), "a");
}

TEST_F(Remind, ReplacesByTypeAndKeyAndKeepsTheOrderOfTime) {
  act([](Bell& bell) {
    bell.remind(1s, Ring{"replaced"});
    bell.remind(2s, Ring{"cancelled"}, "x");
    bell.remind(bell.wall_now() + 3s, Ring{"b"}, "y");
    bell.remind(base::WallTime::min(), Ring{"a"}, "past");
    bell.remind(std::chrono::hours::max(), Ring{"never"}, "far");
  });
  act([](Bell& bell) {
    bell.remind(4s, Ring{"c"});
    bell.cancel_reminder<Ring>("x");
  });
  EXPECT_EQ(heard_after(1h), "abc");
}

TEST_F(Remind, SmallAndLargeOnesReplaceEachOtherThroughSleep) {
  base::Random random{1};
  std::map<std::string, std::string> model;
  for (int i = 0; i < 300; ++i) {
    const std::string key = std::to_string(random.below(3));
    const std::string text = model[key] = std::string(200 * random.below(3), key[0]);
    act([&](Bell& bell) {
      if (text.empty()) {
        bell.cancel_reminder<Ring>(key);
      } else {
        bell.remind(base::WallTime{(i / 10 + 1) * 1h}, Ring{text}, key);
      }
      bell.heard.clear();
    });
    system_.advance(random.below(2) * 10s);
    if (i % 10 == 9) {
      ASSERT_EQ(heard_after(1h), model["0"] + model["1"] + model["2"]) << i;
      model.clear();
    }
  }
}

TEST_F(Remind, OneThatIsDueCanStillBeCancelled) {
  script_.on_ring = [](Bell& bell) { bell.cancel_reminder<Ring>("2"); };
  act([](Bell& bell) {
    bell.remind(1s, Ring{"a"}, "1");
    bell.remind(1s, Ring{"b"}, "2");
  });
  EXPECT_EQ(heard_after(1h), "a");
}

TEST_F(Remind, RepeatsIfItsHandlerSaysSo) {
  script_.on_ring = [](Bell& bell) { bell.remind(1min, Ring{"a"}); };
  act(script_.on_ring);
  EXPECT_EQ(heard_after(190s), "aaa");
}

TEST_F(Remind, AHandlerThatThrowsNeitherSetsNorCancelsNorErases) {
  system_.allow_exception("a bug");
  act([](Bell& bell) { bell.remind(1min, Ring{"a"}); });
  act([](Bell& bell) {
    bell.cancel_reminder<Ring>();
    bell.remind(1s, Ring{"b"}, "b");
    bell.erase_state();
    throw std::runtime_error{"a bug"};
  });
  EXPECT_EQ(heard_after(1h), "a");
}

TEST_F(Remind, ComesAgainAfterAnException) {
  system_.allow_exception("a bug");
  script_.on_ring = [this](Bell&) {
    if (script_.rings < 8) {
      throw std::runtime_error{"a bug"};
    }
  };
  act([](Bell& bell) { bell.remind(0s, Ring{"a"}); });
  EXPECT_EQ(heard_after(5s), "");
  EXPECT_EQ(heard_after(1h), "a");
}

TEST_F(Remind, ARefusalUndoesItsHandlerAndEndsIt) {
  act([](Bell& bell) {
    bell.remind(1s, SlowRing{false}, "1");
    bell.remind(1s, SlowRing{true}, "2");
  });
  EXPECT_EQ(heard_after(4s), "()");
  EXPECT_EQ(heard_after(1h), "()");
}

TEST_F(Remind, OneInTheStashOfAnActorThatEndsComesOnce) {
  script_.on_ring = [this](Bell& bell) {
    if (script_.rings == 1) {
      bell.heard.clear();  // a handler that stashes a reminder must not change the state
      EXPECT_EQ(bell.stash(Ring{"b"}), base::Outcome::accepted);
      bell.stop();
    }
  };
  act([](Bell& bell) { bell.remind(1s, Ring{"a"}); });
  EXPECT_EQ(heard_after(1h), "a");
  EXPECT_EQ(script_.rings, 2);
}

TEST_F(Remind, RefusesWhatItCannotKeep) {
  act([](Bell& bell) {
    EXPECT_THROW(bell.remind(1s, Ring{std::string(70'000, 'x')}), std::length_error);
    EXPECT_THROW(bell.remind(1s, Ring{}, std::string(2'000, 'x')), std::length_error);
    EXPECT_THROW(bell.remind(1s, Done{}), std::logic_error);
  });
  system_.advance(1h);
  EXPECT_EQ(script_.rings, 0);
}

TEST_F(Remind, AScheduleFromOnStartWakesItsActorUntilItIsCancelled) {
  script_.on_start = [](Bell& bell) {
    bell.remind(CronSchedule{"0 3 * * *", "Europe/Berlin"}, Ring{"a"});
  };
  act();
  system_.advance(2h - 1ms);
  EXPECT_EQ(script_.rings, 0);
  system_.advance(1ms);
  EXPECT_EQ(script_.rings, 1);
  system_.advance(48h);
  EXPECT_EQ(script_.rings, 3);
  script_.on_start = [](Bell&) {};
  act([](Bell& bell) { bell.cancel_reminder<Ring>(); });
  EXPECT_EQ(heard_after(48h), "aaa");
}

TEST_F(Remind, AScheduleOutlivesRefusalsAndExceptionsButNotItsState) {
  system_.allow_exception("a bug");
  script_.on_ring = [this](Bell& bell) {
    if (script_.rings == 1) {
      throw Refusal{"not today"};
    }
    if (script_.rings == 2) {
      throw std::runtime_error{"a bug"};
    }
    if (script_.rings == 4) {
      bell.erase_state();
    }
  };
  act([](Bell& bell) {
    bell.remind(CronSchedule{"@hourly"}, Ring{"a"});
    bell.remind(CronSchedule{"@hourly"}, SlowRing{true});
  });
  EXPECT_EQ(heard_after(90min), "");
  EXPECT_EQ(script_.rings, 1);
  EXPECT_EQ(heard_after(1h), "a");
  system_.advance(5h);
  EXPECT_EQ(script_.rings, 4);
  EXPECT_FALSE(has_row());
}

TEST_F(Remind, ABadScheduleRefusesTheRequest) {
  script_.act = [](Bell& bell) { bell.remind(CronSchedule{"0 25 * * *"}, Ring{}); };
  const AskError error = system_.ask(system_.find<Bell>("bell/1"), Act{}).error();
  EXPECT_EQ(error.kind, AskError::Kind::refusal);
  EXPECT_NE(error.reason.find("position 3"), std::string::npos);
  EXPECT_EQ(script_.starts, 1);
}

TEST_F(Remind, ItsHandlerIsASpanOfTheTraceAlsoAfterSleep) {
  const base::TraceContext trace{1, 2, 3};
  act([&](Bell& bell) {
    const TraceScope scope{trace};
    bell.remind(1h, Ring{"a"});
  });
  EXPECT_EQ(heard_after(2h), "a");
  const std::vector<Span> spans = system_.system().core().observer().spans().of_trace(trace);
  ASSERT_EQ(spans.size(), 1U);
  EXPECT_EQ(spans[0].message, "Ring");
  EXPECT_EQ(spans[0].parent, 3U);
}

struct OlderBell : Actor {
  using Protocol = actors::Protocol<>;
  TROUPE_STATE()
};

TEST_F(Remind, WaitsForAProgramThatKnowsItsMessage) {
  act([](Bell& bell) { bell.remind(1h, Ring{"a"}); });
  system_.advance(1min);
  troupe::testing::TestSystem older;
  older.spawn<OlderBell>({.name = "bell/1", .idle = 9h, .store = &store_, .epoch = 1});
  older.advance(61min);
  older.finish();
  EXPECT_EQ(heard_after(1h), "a");
}

TEST_F(Remind, ErasingLeavesNothing) {
  act([](Bell& bell) {
    bell.marks[1] = bell.heard = "a";
    bell.remind(1min, Ring{"b"});
  });
  EXPECT_EQ(act([](Bell& bell) { bell.erase_state(); }), "aa");
  EXPECT_FALSE(has_row());
  EXPECT_EQ(heard_after(1h), "");
  EXPECT_EQ(script_.starts, 2);
}

}  // namespace
}  // namespace troupe::actors
