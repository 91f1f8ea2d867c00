#include <gtest/gtest.h>

#include "cluster-tests/places/stage.hpp"

namespace troupe::places {
namespace {

using namespace std::chrono_literals;

/// Notes each start as +TAG, and each stop as -TAG.
void note_lives(Stage& s) {
  s.run();
  s.on_start = [](Puppet& p) { p.note("+" + p.tag); };
  s.on_stop = [](Puppet& p) { p.note("-" + p.tag); };
}

struct Tallying : actors::Actor {
  using Protocol = actors::Protocol<Knock>;
  int on(const Knock& /*knock*/) const { return ++count; }
  mutable int count = 0;
  TROUPE_STATE(count)
};

TEST(LivesAnywhere, ARestartResetsBecomeAndKeepsTheMailbox) {
  check({"masked:1 2 3"}, [](Stage& s) {
    s.tell(s.other, s.step([](Puppet& p) { p.become<Masked>(p); }));
    s.tell(s.other, Say{"1"});
    s.tell(s.other, s.step(crash));
    s.tell(s.other, Say{"2"});
    s.tell(s.other, Say{"3"});
  });
}

TEST(LivesAnywhere, ChildrenStopBeforeTheirParentRestarts) {
  check({"-child +other"}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) { p.child("child"); });
    note_lives(s);
    s.tell(s.other, s.step(crash));
  });
}

TEST(LivesAnywhere, ChildrenStopBeforeTheirParent) {
  const Row row{
      "-child -other", anywhere, {{pool, "-child -other +other", differs::worker_is_not_pool}}};
  check(row, [](Stage& s) {
    s.in(s.other, [](Puppet& p) { p.child("child"); });
    note_lives(s);
    s.tell(s.other, s.step(quit));
  });
}

TEST(LivesAnywhere, TheNewObjectHearsNothingOfOldChildren) {
  check({"own"}, [](Stage& s) {
    s.on_terminated = [](Puppet& p, const actors::Terminated& end) {
      p.note(end.is_by_own_restart ? "restart" : "own");
    };
    s.in(s.other, [](Puppet& p) { p.watch(p.child("child")); });
    s.tell(s.other, s.step(crash));
    s.in(s.other, [&s](Puppet& p) {
      p.watch(s.ref = p.child("child"));
      s.tell(s.ref, s.step(quit));
    });
  });
}

TEST(LivesAnywhere, OneBadCallerLeavesAnActorUsable) {
  check({"", spawned | singleton | awake | pool}, [](Stage& s) {
    for (int i = 0; i < 8; ++i) {
      s.tell(s.other, s.step(crash));
      s.run(1500ms);
      if (!s.world.finish(s.other.ask(s.step(nothing), 500ms)).ok()) {
        s.note("unanswered");
      }
      s.run(1500ms);
    }
  });
}

TEST(LivesAnywhere, AStartThatBringsBadMessagesDoesNotSpin) {
  check({"yes", actor}, [](Stage& s) {
    s.in(s.other, nothing);
    const Do feed = s.step([&s](Puppet&) {
      (void)s.other.tell(s.step(crash));
      (void)s.other.tell(s.step(crash));
    });
    s.on_start = [&s, feed](Puppet& p) {
      if (++s.number < 200) {
        s.tell(p.find<PuppetProtocol>("n1/feed"), feed);
      }
    };
    s.tell(s.other, s.step(crash));
    s.run(1s);
    s.note_if(s.number < 100);
    s.on_start = nullptr;
  });
}

/// Starts top/first and top/second, and below that one top/second/leaf on the other node.
void plant_tree(Stage& s) {
  node::Node& home = s.world.node("n1");
  s.run(2s);
  for (const char* name : {"top", "top/first", "top/second", "top/second/leaf"}) {
    home.start<PuppetProtocol>(name);
    s.run();
  }
}

TEST(LivesAnywhere, AParentKnowsThatItsRestartHasEndedANamedChild) {
  check({"restart restart stop own", singleton}, [](Stage& s) {
    s.on_start = [](Puppet& p) {
      if (p.name() == "top/second") {
        p.watch(p.start<PuppetProtocol>("top/second/leaf"));
      }
    };
    s.on_terminated = [](Puppet& p, const actors::Terminated& end) {
      p.note(end.is_by_own_restart ? "restart" : "own");
    };
    plant_tree(s);
    for (int i = 0; i < 2; ++i) {
      s.tell(s.find("top/first"), s.step(crash));
      s.run(1s);
    }
    s.note("stop");
    s.world.node("n1").stop("top/second/leaf");
  });
}

TEST(LivesAnywhere, TheRestartOfAGroupDropsAQueuedTick) {
  check({"mail", singleton}, [](Stage& s) {
    plant_tree(s);
    const Ref leaf = s.find("top/second/leaf");
    s.in(leaf, [](Puppet& p) { p.after(50ms, Say{"tick"}); });
    s.tell(leaf, s.nap(1h));
    s.tell(leaf, Say{"mail"});
    s.run();
    s.tell(s.find("top/first"), s.step(crash));
  });
}

TEST(LivesAnywhere, EachKindOfRestartHolds) {
  check({"ok ok not_run ok not_run not_run"}, [](Stage& s) {
    using enum actors::Restart;
    for (const actors::Restart kind : {permanent, transient, temporary}) {
      for (const auto end : {quit, crash}) {
        s.in(s.other, [&](Puppet& p) { s.ref = p.child("child", {.restart = {.restart = kind}}); });
        s.tell(s.ref, s.step(end));
        s.note_end(s.ref.ask(s.step(nothing)));
      }
    }
  });
}

TEST(LivesAnywhere, AChildsFailuresEscalate) {
  check({"+child +child +child +other"}, [](Stage& s) {
    s.in(s.other, [&s](Puppet& p) { s.ref = p.child("child"); });
    note_lives(s);
    for (int i = 0; i < 4; ++i) {
      s.tell(s.ref, s.step(crash));
    }
    s.run(1s);
  });
}

TEST(LivesAnywhere, APermanentChildThatItsParentStopsStaysDown) {
  check({"end:stopped not_run"}, [](Stage& s) {
    s.in(s.other, [&s](Puppet& p) {
      p.watch(s.ref = p.child("child", {.restart = {.restart = actors::Restart::permanent}}));
      p.stop(s.ref);
    });
    s.run(500ms);
    s.note_end(s.ref.ask(s.step(nothing)));
  });
}

TEST(LivesAnywhere, AChildsNameIsUniqueAndCanBeFound) {
  const Row row{"may_have_run ok", anywhere, {{anywhere, "not_run", differs::child_name_is_label}}};
  check(row, [](Stage& s) {
    s.in(s.other, [](Puppet& p) {
      p.child("first", {.name = "till"});
      p.child("second", {.name = "till"});
    });
    s.note_end(s.find("till").ask(s.step(nothing)));
  });
}

TEST(LivesAnywhere, AChildCannotPassForStored) {
  check({"no may_have_run"}, [](Stage& s) {
    s.in(s.other, [&s](Puppet& p) {
      auto* const script = static_cast<Script*>(&s);
      s.note_if(p.spawn<StoredPuppet>({.name = "till"}, script, std::string{"child"}).ok());
      s.ref = p.spawn<StoredPuppet>({}, script, std::string{"child"}).value();
    });
    s.note_end(
        s.ref.ask(s.step([&s](Puppet& p) { p.deliver(s.stored_observer, s.job(nothing)); })));
  });
}

TEST(LivesAnywhere, ALimitOfRestartsChangesNothingElse) {
  check({"not_run"}, [](Stage& s) {
    s.in(s.other, [&](Puppet& p) { s.ref = p.child("child", {.restart = {.restarts_max = 10}}); });
    s.tell(s.ref, s.step(quit));
    s.run(1s);
    s.note_end(s.ref.ask(s.step(nothing)));
  });
}

TEST(LivesAnywhere, OnStopCanSend) {
  check({"bye", anywhere | crowd}, [](Stage& s) {
    s.on_stop = [&s](Puppet& p) { s.tell(p.given, Say{"bye"}); };
    s.in(s.other, quit, s.observer);
  });
}

TEST(LivesAnywhere, AStopFollowsEarlierTells) {
  const Row row{"told -child", anywhere, {{anywhere, "-child", differs::stop_passes_mail}}};
  check(row, [](Stage& s) {
    s.on_stop = [](Puppet& p) { p.note("-" + p.tag); };
    s.in(s.other, [&s](Puppet& p) {
      s.ref = p.child("child");
      s.tell(s.ref, Say{"told"});
      p.stop(s.ref);
    });
  });
}

TEST(LivesAnywhere, AStopByNameFollowsEarlierTells) {
  const Row row{"told -other", named, {{named, "-other +other told", differs::stop_passes_mail}}};
  check(row, [](Stage& s) {
    s.in(s.other, nothing);
    note_lives(s);
    s.in(s.observer, [&s](Puppet& p) {
      s.tell(s.other, s.nap(1s));
      s.tell(s.other, Say{"told"});
      p.stop(s.other_name);
    });
  });
}

TEST(LivesAnywhere, StopLetsItsHandlerFinish) {
  const Row row{"ok", anywhere, {{anywhere, "may_have_run", differs::stop_cuts_coroutine}}};
  check(row, [](Stage& s) {
    s.note_end(s.other.ask(s.awaiting([](Puppet& p) -> actors::Task<> {
      p.stop();
      co_await Puppet::delay(50ms);
    })));
  });
}

TEST(LivesAnywhere, StopInANoticeLetsACoroutineFinish) {
  // A stored actor gets no notice while a handler waits.
  const Row row{
      "ok", anywhere, {{anywhere & ~stored, "may_have_run", differs::stop_cuts_coroutine}}};
  check(row, [](Stage& s) {
    s.on_terminated = [](Puppet& p, const actors::Terminated&) { p.stop(); };
    s.note_end(s.other.ask(s.awaiting([](Puppet& p) -> actors::Task<> {
      p.watch({});
      co_await Puppet::delay(50ms);
    })));
  });
}

TEST(LivesAnywhere, MailOutlivesTwoFailedStarts) {
  check({"kept"}, [](Stage& s) {
    s.in(s.other, nothing);
    s.on_start = [&s](Puppet& p) {
      if (++s.number < 3) {
        crash(p);
      }
    };
    s.tell(s.other, s.step(crash));
    s.tell(s.other, Say{"kept"});
    s.run(1s);
  });
}

TEST(LivesAnywhere, ARefusedDeliveryChangesNothing) {
  const Row row{"undelivered 0",
                stored,
                {{stored, "undelivered masked:tick 0", differs::refusal_keeps_timers}}};
  check(row, [](Stage& s) {
    s.in(s.stored_observer, [&s](Puppet& p) {
      p.deliver(s.other, s.job([](Puppet& other) {
        other.count = 5;
        other.after(200ms, Say{"tick"});
        other.become<Masked>(other);
        throw actors::Refusal{"no"};
      }));
    });
    s.run(1s);
    s.in(s.other, [](Puppet& p) { p.note(std::to_string(p.count)); });
  });
}

TEST(LivesAnywhere, AMutableFieldOutlivesASleep) {
  check({"1 2", spawned & here}, [](Stage& s) {
    s.world.prepare = [](node::Node& node) {
      node.host<Tallying>("tally/*", {.idle = Stage::idle});
    };
    const auto tally = s.world.start("n5").find<Tallying>("tally/1");
    for (int i = 0; i < 2; ++i) {
      s.note(std::to_string(s.world.finish(tally.ask(Knock{})).value()));
      s.let_sleep();
    }
  });
}

}  // namespace
}  // namespace troupe::places
