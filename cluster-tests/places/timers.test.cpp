#include <gtest/gtest.h>

#include "cluster-tests/places/stage.hpp"

namespace troupe::places {
namespace {

using namespace std::chrono_literals;

TEST(TimersAnywhere, FireOnce) {
  check({"tick"}, [](Stage& s) { s.in(s.other, [](Puppet& p) { p.after(100ms, Say{"tick"}); }); });
}

TEST(TimersAnywhere, RepeatUntilCancelled) {
  check({"tick tick tick"}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) { p.timer = p.every(200ms, Say{"tick"}); });
    s.run(700ms);
    s.in(s.other, [](Puppet& p) { p.cancel(p.timer); });
  });
}

TEST(TimersAnywhere, DropTheQueuedMessageWhenCancelled) {
  check({""}, [](Stage& s) {
    s.tell(s.other, s.awaiting([](Puppet& p) -> actors::Task<> {
      p.timer = p.after(10ms, Say{"tick"});
      co_await Puppet::delay(50ms);
      p.cancel(p.timer);
    }));
  });
}

TEST(TimersAnywhere, EndWithARestart) {
  check({""}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) { p.every(300ms, Say{"tick"}); });
    s.tell(s.other, s.step(crash));
  });
}

TEST(TimersAnywhere, EndWithAStop) {
  check({""}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) {
      p.every(300ms, Say{"tick"});
      p.stop();
    });
  });
}

TEST(TimersAnywhere, GiveTheNextActivationNoTick) {
  check({""}, [](Stage& s) {
    s.tell(s.other, s.awaiting([](Puppet& p) -> actors::Task<> {
      p.every(30ms, Say{"every"});
      p.after(30ms, Say{"after"});
      co_await Puppet::delay(50ms);
      p.stop();
    }));
  });
}

TEST(TimersAnywhere, GiveTheNextObjectNoTick) {
  check({"mail"}, [](Stage& s) {
    s.tell(s.other, s.awaiting([](Puppet& p) -> actors::Task<> {
      p.every(30ms, Say{"every"});
      p.after(30ms, Say{"after"});
      co_await Puppet::delay(50ms);
      crash(p);
    }));
    s.tell(s.other, Say{"mail"});
  });
}

TEST(TimersAnywhere, QueueOneMessageEach) {
  check({"one two"}, [](Stage& s) {
    s.tell(s.other, s.awaiting([&s](Puppet& p) -> actors::Task<> {
      p.every(20ms, Say{"one"});
      p.every(30ms, Say{"two"});
      p.after(190ms, s.step(quit));
      co_await Puppet::delay(200ms);
    }));
  });
}

TEST(TimersAnywhere, AreNotDroppedByAMailbox) {
  for (const auto overflow : {actors::Overflow::drop_oldest, actors::Overflow::drop_newest}) {
    const char* const seen = overflow == actors::Overflow::drop_oldest ? "tick mail" : "mail tick";
    check({seen, actor, {}, {.mailbox_messages_max = 1, .overflow = overflow}}, [](Stage& s) {
      s.in(s.other, [](Puppet& p) { p.after(500ms, Say{"tick"}); });
      s.tell(s.other, s.nap(700ms));
      s.run(600ms);
      s.tell(s.other, Say{"mail"});
    });
  }
}

TEST(TimersAnywhere, DoNotOvertakeTheirCancelWhenNewerMailDisplacesThem) {
  const Row row{
      "mail", actor, {}, {.mailbox_messages_max = 2, .overflow = actors::Overflow::drop_newest}};
  check(row, [](Stage& s) {
    s.in(s.other, [](Puppet& p) { p.timer = p.after(500ms, Say{"tick"}); });
    s.tell(s.other, s.nap(700ms));
    s.run(100ms);
    s.tell(s.other, s.step([](Puppet& p) { p.cancel(p.timer); }));
    s.run(500ms);
    s.tell(s.other, Say{"mail"});
  });
}

TEST(TimersAnywhere, OutliveTheRefusalOfAWaitingHandler) {
  check({"tick"}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) { p.after(200ms, Say{"tick"}); });
    s.tell(s.other, s.awaiting([](Puppet& p) -> actors::Task<> {
      ++p.count;
      co_await Puppet::delay(400ms);
      throw actors::Refusal{"no"};
    }));
    s.run(1s);
  });
}

TEST(TimersAnywhere, RefuseAMessageOutsideOfTheProtocol) {
  check({"may_have_run"}, [](Stage& s) {
    s.note_end(s.other.ask(s.step([](Puppet& p) { p.after(1s, actors::Missed{}); })));
  });
}

TEST(TimersAnywhere, KeepTheOrderOfEqualZeroAndNegativeDelays) {
  check({"past now 1 2 3"}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) {
      for (const char* word : {"1", "2", "3"}) {
        p.after(10ms, Say{word});
      }
      p.after(0ms, Say{"now"});
      p.after(-1s, Say{"past"});
    });
  });
}

TEST(TimersAnywhere, TakeAHugeDurationAsNever) {
  check({"within ok"}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) {
      p.after(base::Duration::max(), Say{"ns"});
      p.after(std::chrono::seconds::max(), Say{"s"});
      p.after(std::chrono::years{400}, Say{"years"});
      p.every(std::chrono::hours::max(), Say{"hours"});
    });
    (void)s.other.tell_within(std::chrono::minutes::max(), Say{"within"});
    s.note_end(s.other.ask(s.nap(10ms), std::chrono::milliseconds::max()));
    s.tell(s.other, s.awaiting([](Puppet& p) -> actors::Task<> {
      co_await Puppet::delay(std::chrono::seconds::max());
      p.note("woken");
    }));
  });
}

TEST(TimersAnywhere, TakeAHugeIdleTimeAsNever) {
  check({"", awake, {}, {.idle = -1h}}, [](Stage& s) {
    // The option is what a field makes of hours::max(), whose overflow a sanitizer would report.
    s.on_stop = s.saying("sleeps");
    s.in(s.other, nothing);
    s.let_sleep();
  });
}

TEST(TimersAnywhere, OutliveABecome) {
  check({"masked:tick"}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) {
      p.after(50ms, Say{"tick"});
      p.become<Masked>(p);
    });
  });
}

TEST(TimersAnywhere, ReportIdlenessOnceUntilTurnedOff) {
  check({"idle mail idle"}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) { p.set_receive_timeout(200ms); });
    s.run(600ms);
    s.tell(s.other, Say{"mail"});
    s.run(600ms);
    s.in(s.other, [](Puppet& p) { p.set_receive_timeout(0s); });
  });
}

TEST(TimersAnywhere, NeverFireFromOnStop) {
  check({""}, [](Stage& s) {
    s.on_stop = [](Puppet& p) { p.after(200ms, Say{"tick"}); };
    s.in(s.other, quit);
  });
}

TEST(TimersAnywhere, SurviveAFullMailbox) {
  const Row row{"mail tick", actor, {}, {.mailbox_messages_max = 1}};
  check(row, [](Stage& s) {
    s.in(s.other, [](Puppet& p) { p.after(200ms, Say{"tick"}); });
    s.tell(s.other, s.nap(300ms));
    s.run();
    s.tell(s.other, Say{"mail"});
  });
}

TEST(TimersAnywhere, KeepTheirActorAwake) {
  check({"tick"}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) { p.after(Stage::idle + 1s, Say{"tick"}); });
    s.let_sleep();
  });
}

TEST(TimersAnywhere, CountAStashedMessageAsQueued) {
  check({"tick restart"}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) { p.timer = p.every(20ms, Knock{"tick"}); });
    s.run();
    s.in(s.other, [&s](Puppet& p) {
      open_up(p);
      s.tell(Ref{p.self()}, s.step([](Puppet& same) { same.cancel(same.timer); }));
    });
    s.in(s.other, [](Puppet& p) {
      p.is_open = false;
      p.after(20ms, Knock{"tick"});
    });
    s.run();
    s.note("restart");
    s.on_start = open_up;
    s.tell(s.other, s.step(crash));
  });
}

TEST(TimersAnywhere, DropTheStashedMessageWhenCancelled) {
  check({""}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) { p.timer = p.after(20ms, Knock{"tick"}); });
    s.run();
    s.in(s.other, [](Puppet& p) {
      p.cancel(p.timer);
      open_up(p);
    });
  });
}

TEST(TimersAnywhere, KeepTheirPaceWithASlowStore) {
  check({"50"}, [](Stage& s) {
    s.in(s.other, [&s](Puppet& p) {
      p.every(20ms, s.step([&s](Puppet& same) { same.count = ++s.number; }));
    });
    s.world.states().time_a_save = 100ms;
    s.run(500ms);
    s.number = 0;
    s.run(1s);
    s.note(std::to_string(s.number));
  });
}

}  // namespace
}  // namespace troupe::places
