#include <gtest/gtest.h>

#include "cluster-tests/places/stage.hpp"

namespace troupe::places {
namespace {

using namespace std::chrono_literals;

TEST(StashesAnywhere, GiveTheirMessagesFirstAndInOrder) {
  check({"1 2 3", anywhere, {{pool, "", differs::worker_takes_one}}}, [](Stage& s) {
    s.tell(s.other, Knock{"1"});
    s.tell(s.other, Knock{"2"});
    s.tell(s.other, s.step(open_up));
    s.tell(s.other, Knock{"3"});
  });
}

TEST(StashesAnywhere, AreNamedByWhy) {
  check({"why:idle why:stashed", named | pool | crowd}, [](Stage& s) {
    s.in(s.other, nothing);
    s.run();
    s.note_why();
    s.tell(s.other, Knock{"1"});
    s.run();
    s.note_why();
  });
}

TEST(StashesAnywhere, KeepTheAsker) {
  check({"1 ok", actor}, [](Stage& s) {
    auto asked = s.other.ask(Knock{"1"});
    s.tell(s.other, s.step(open_up));
    s.note_end(std::move(asked));
  });
}

TEST(StashesAnywhere, TellTheAskerWhenFull) {
  check({"not_run 1", actor}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) { p.set_stash_max(1); });
    s.tell(s.other, Knock{"1"});
    s.note_end(s.other.ask(Knock{"2"}));
    s.tell(s.other, s.step(open_up));
  });
}

TEST(StashesAnywhere, KeepTheRestAfterAnException) {
  check({"1 3", actor}, [](Stage& s) {
    for (const char* word : {"1", "throw", "3"}) {
      s.tell(s.other, Knock{word});
    }
    s.in(s.other, nothing);
    s.on_start = [](Puppet& p) { p.is_open = true; };
    s.tell(s.other, s.step(open_up));
  });
}

TEST(StashesAnywhere, TakeAMessageAgainInOrder) {
  check({"1 2 3", actor}, [](Stage& s) {
    s.tell(s.other, Knock{"1"});
    s.tell(s.other, Knock{"2"});
    s.tell(s.other, s.step([](Puppet& p) { p.unstash_all(); }));
    s.tell(s.other, Knock{"3"});
    s.tell(s.other, s.step(open_up));
  });
}

TEST(StashesAnywhere, EndAnAskWithTheirActor) {
  check({"not_run", actor, {{named, "1 ok", differs::name_outlives_actor}}}, [](Stage& s) {
    auto asked = s.other.ask(Knock{"1"});
    s.in(s.other, nothing);
    s.on_start = open_up;
    s.tell(s.other, s.step(quit));
    s.note_end(std::move(asked));
  });
}

TEST(StashesAnywhere, KeepADeliveryUntilTheSendersNextOne) {
  const Row row{"1 why:idle", named, {{stored, "why:stashed", differs::delivery_waits_for_stash}}};
  check(row, [](Stage& s) {
    s.in(s.stored_observer, [&s](Puppet& p) {
      p.deliver(s.other, Knock{"1"});
      p.deliver(s.other, s.job(open_up));
    });
    s.run(1s);
    s.note_why();
  });
}

TEST(StashesAnywhere, LetADeliveryTakeEffectOnceAfterAMinute) {
  check({"open 1 2", singleton | awake}, [](Stage& s) {
    s.in(s.stored_observer, [&s](Puppet& p) {
      p.deliver(s.other, Knock{"1"});
      p.deliver(s.other, Knock{"2"});
    });
    s.run(1min);
    s.note("open");
    s.tell(s.other, s.step([](Puppet& p) {
      open_up(p);
      p.every(1h, Say{});
    }));
    s.run(15s);
  });
}

TEST(StashesAnywhere, LetAReminderBlockNoOther) {
  check({"second first", stored}, [](Stage& s) {
    s.in(s.other, [&s](Puppet& p) {
      p.remind(100ms, Knock{"first"});
      p.remind(200ms, Say{"second"});
      p.remind(300ms, s.step(open_up));
    });
    s.run(2s);
  });
}

TEST(StashesAnywhere, LetAReminderBeCancelled) {
  check({"", stored}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) { p.remind(100ms, Knock{"cancelled"}); });
    s.run(500ms);
    s.in(s.other, [](Puppet& p) { p.cancel_reminder<Knock>(); });
    s.tell(s.other, s.step(open_up));
  });
}

TEST(StashesAnywhere, KeepADeadline) {
  check({"", actor}, [](Stage& s) {
    s.in(s.other, nothing);
    (void)s.other.tell_within(200ms, Knock{"late"});
    s.run(500ms);
    s.tell(s.other, s.step(open_up));
  });
}

}  // namespace
}  // namespace troupe::places
