#include <gtest/gtest.h>

#include "cluster-tests/places/stage.hpp"

namespace troupe::places {
namespace {

using namespace std::chrono_literals;

/// Starts the other actor if it sleeps, and lets the observer watch it.
void watch_other(Stage& s) {
  s.in(s.other, nothing);
  s.in(s.observer, [&s](Puppet& p) { p.watch(s.other); });
  s.run();
}

const Exception no_end_of_pool{pool, "", differs::worker_is_not_pool};

TEST(WatchesAnywhere, GiveOneNoticeWithTheReferenceAsGiven) {
  check({"yes", anywhere, {no_end_of_pool}}, [](Stage& s) {
    s.on_terminated = [&s](Puppet&, const actors::Terminated& end) {
      s.note_if(end.actor == s.other);
    };
    watch_other(s);
    s.tell(s.other, s.step(quit));
  });
}

TEST(WatchesAnywhere, GiveOneNoticeForTwoCalls) {
  check({"end:stopped", anywhere, {no_end_of_pool}}, [](Stage& s) {
    watch_other(s);
    s.in(s.observer, [&s](Puppet& p) {
      p.watch(s.other);
      p.watch(s.other);
      s.tell(s.other, s.step(quit));
    });
  });
}

TEST(WatchesAnywhere, GiveNoNoticeAfterUnwatch) {
  check({""}, [](Stage& s) {
    s.in(s.observer, [&s](Puppet& p) {
      p.watch(s.other);
      p.unwatch(s.other);
      s.tell(s.other, s.step(quit));
    });
  });
}

TEST(WatchesAnywhere, GiveNoNoticeAfterASecondWatchAndUnwatch) {
  check({""}, [](Stage& s) {
    watch_other(s);
    s.in(s.observer, [&s](Puppet& p) {
      p.watch(s.other);
      p.unwatch(s.other);
    });
    s.run();
    s.tell(s.other, s.step(quit));
  });
}

TEST(WatchesAnywhere, BeginAgainAfterUnwatch) {
  check({"end:stopped", actor}, [](Stage& s) {
    s.in(s.other, nothing);
    s.in(s.observer, [&s](Puppet& p) {
      p.watch(s.other);
      p.unwatch(s.other);
      p.watch(s.other);
    });
    s.run();
    s.tell(s.other, s.step(quit));
  });
}

TEST(WatchesAnywhere, WaitForTheEnd) {
  const Row row{
      "", anywhere | crowd, {{asleep | moving, "end:no_such_actor", differs::watch_wakes_nobody}}};
  check(row, [](Stage& s) {
    s.on_start = [&s](Puppet& p) {
      if (p.name() == s.other_name) {
        p.note("woken");
      }
    };
    s.in(s.observer, [&s](Puppet& p) {
      p.watch(s.other);
      p.watch(s.other);
    });
  });
}

TEST(WatchesAnywhere, FollowAnEarlierTell) {
  check({"hello then end:stopped", actor}, [](Stage& s) {
    s.in(s.observer, [&s](Puppet& p) {
      s.tell(s.other, Say{"hello"});
      p.watch(s.other);
    });
    s.run(500ms);
    s.note("then");
    s.tell(s.other, s.step(quit));
  });
}

TEST(WatchesAnywhere, LieBetweenTheTellsOfAStoredWatcher) {
  check({"hello end:stopped", actor}, [](Stage& s) {
    s.in(s.stored_observer, [&s](Puppet& p) {
      ++p.count;
      s.tell(s.other, Say{"hello"});
      p.watch(s.other);
      s.tell(s.other, s.step(quit));
      s.tell(s.other, s.step(nothing));
    });
  });
}

TEST(WatchesAnywhere, PrecedeALaterTell) {
  check({"end:stopped", anywhere, {no_end_of_pool}}, [](Stage& s) {
    s.in(s.other, nothing);
    s.in(s.observer, [&s](Puppet& p) {
      p.watch(s.other);
      s.tell(s.other, s.step(quit));
    });
  });
}

TEST(WatchesAnywhere, SeeTheEndOfANameThatBeginsAgainAtOnce) {
  check({"end:stopped", anywhere, {no_end_of_pool}}, [](Stage& s) {
    s.in(s.other, nothing);
    s.in(s.observer, [&s](Puppet& p) {
      p.watch(s.other);
      s.tell(s.other, s.step(quit));
      s.tell(s.other, s.step(nothing));
    });
  });
}

TEST(WatchesAnywhere, PrecedeAStopByName) {
  check({"end:stopped end:stopped", named | pool | crowd}, [](Stage& s) {
    for (const Ref& watcher : {s.observer, s.stored_observer}) {
      s.in(s.other, nothing);
      s.in(watcher, [&s](Puppet& p) {
        p.watch(s.other);
        p.stop(s.other_name);
      });
      s.run(500ms);
    }
  });
}

TEST(WatchesAnywhere, FollowAStart) {
  check({"stop end:stopped stop end:stopped", named | pool}, [](Stage& s) {
    s.world.node("n1").stop(s.other_name);
    for (const Ref& watcher : {s.observer, s.stored_observer}) {
      s.run(500ms);
      s.in(watcher, [&s](Puppet& p) { p.watch(p.start<PuppetProtocol>(s.other_name)); });
      s.run(500ms);
      s.note("stop");
      s.world.node("n2").stop(s.other_name);
    }
  });
}

TEST(WatchesAnywhere, FindANameThatThisNodeHasNeverUsed) {
  check({"then end:stopped", awake}, [](Stage& s) {
    s.in(s.find("other/new", "n2"), nothing);
    s.run();
    s.in(s.observer, [&s](Puppet& p) { p.watch(s.find("other/new")); });
    s.run();
    s.note("then");
    s.tell(s.find("other/new", "n2"), s.step(quit));
  });
}

TEST(WatchesAnywhere, TakeARestartForNoEnd) {
  check({"", anywhere | crowd}, [](Stage& s) {
    watch_other(s);
    s.tell(s.other, s.step(crash));
  });
}

TEST(WatchesAnywhere, ReportTooManyFailures) {
  check({"end:crashed", anywhere, {no_end_of_pool}}, [](Stage& s) {
    watch_other(s);
    for (int i = 0; i < 4; ++i) {
      s.tell(s.other, s.step(crash));
    }
    s.run(1s);
  });
}

TEST(WatchesAnywhere, OutliveTheWatchersRestart) {
  check({"end:stopped", anywhere, {no_end_of_pool}}, [](Stage& s) {
    watch_other(s);
    s.tell(s.observer, s.step(crash));
    s.tell(s.other, s.step(quit));
  });
}

TEST(WatchesAnywhere, GiveANoticeThoughTheirStoredHandlerHasThrown) {
  check({"may_have_run end:no_such_actor", asleep}, [](Stage& s) {
    s.in(s.stored_observer, [&s](Puppet& p) {
      p.watch(s.other);
      crash(p);
    });
  });
}

TEST(WatchesAnywhere, OfSelfEndWithAnUnwatchByName) {
  check({""}, [](Stage& s) {
    s.ref = s.self_of(s.other);
    s.in(s.observer, [&s](Puppet& p) { p.watch(s.ref); });
    s.run();
    s.in(s.observer, [&s](Puppet& p) { p.unwatch(s.other); });
    s.tell(s.other, s.step(quit));
  });
}

TEST(WatchesAnywhere, OfSelfFollowItThroughASleep) {
  check({"hello then end:stopped", actor}, [](Stage& s) {
    s.ref = s.self_of(s.other);
    s.let_sleep();
    s.in(s.observer, [&s](Puppet& p) {
      s.tell(s.ref, Say{"hello"});
      p.watch(s.ref);
    });
    s.run();
    s.note("then");
    s.tell(s.other, s.step(quit));
  });
}

TEST(WatchesAnywhere, OfTheSelvesOfTwoActivationsGiveTwoNotices) {
  check({"end:stopped end:stopped", stored}, [](Stage& s) {
    s.ref = s.self_of(s.other);
    s.let_sleep();
    s.in(
        s.observer,
        [&s](Puppet& p) {
          p.watch(s.ref);
          p.watch(p.given);
          s.tell(s.other, s.step(quit));
        },
        s.self_of(s.other));
  });
}

TEST(WatchesAnywhere, ReportADeadNode) {
  check({"end:node_lost", anywhere & there}, [](Stage& s) {
    watch_other(s);
    s.world.crash("n2");
    s.run(5s);
  });
}

TEST(WatchesAnywhere, KeepTheActorAwakeUntilUnwatch) {
  check({"unwatch sleeps", stored}, [](Stage& s) {
    watch_other(s);
    s.on_stop = s.saying("sleeps");
    s.let_sleep();
    s.note("unwatch");
    s.in(s.observer, [&s](Puppet& p) {
      p.unwatch(s.other);
      p.watch(s.other);
      p.unwatch(s.other);
    });
    s.let_sleep();
  });
}

TEST(WatchesAnywhere, LetTheActorSleepAfterTheWatchersEnd) {
  check({"sleeps", stored}, [](Stage& s) {
    s.in(s.other, nothing);
    s.in(s.observer, [&s](Puppet& p) {
      p.watch(s.other);
      p.stop();
    });
    s.on_stop = s.saying("sleeps");
    s.let_sleep();
  });
}

TEST(WatchesAnywhere, ReportAnEarlierEndAtOnce) {
  check({"end:no_such_actor", actor}, [](Stage& s) {
    s.in(s.other, quit);
    s.run();
    s.in(s.observer, [&s](Puppet& p) { p.watch(s.other); });
  });
}

TEST(WatchesAnywhere, ReachTheActorBehindABehaviour) {
  check({"end:stopped idle", actor}, [](Stage& s) {
    watch_other(s);
    s.in(s.observer, [](Puppet& p) { p.become<Masked>(p); });
    s.tell(s.other, s.step(quit));
    s.run(1s);
    s.in(s.observer, [](Puppet& p) { p.set_receive_timeout(100ms); });
  });
}

TEST(WatchesAnywhere, OfOneselfOrNothingDoNoHarm) {
  check({"end:no_such_actor"}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) {
      p.watch(p.self());
      p.watch({});
    });
    s.tell(s.other, s.step(quit));
  });
}

TEST(WatchesAnywhere, NameAnActorThatEqualsAStoredReference) {
  check({"yes", anywhere, {no_end_of_pool}}, [](Stage& s) {
    s.on_terminated = [&s](Puppet& p, const actors::Terminated& end) {
      s.note_if(end.actor == p.kept);
    };
    s.in(s.stored_observer, [](Puppet& p) { p.watch(p.kept = p.given); }, s.self_of(s.other));
    s.tell(s.stored_observer, s.step(crash));
    s.run(500ms);
    s.tell(s.other, s.step(quit));
  });
}

TEST(WatchesAnywhere, ReportADrainWhileTheNameGoesOn) {
  check({"end:stopped ok", (named | pool) & there}, [](Stage& s) {
    watch_other(s);
    s.begin_move();
    s.run(1s);
    s.note_end(s.other.ask(s.step(nothing)));
  });
}

TEST(WatchesAnywhere, ReportAnEndBehindTheLastMessages) {
  check({"1 2 3 end:stopped", actor}, [](Stage& s) {
    watch_other(s);
    s.tell(s.other, s.step(
                        [&s](Puppet& p) {
                          for (const char* word : {"1", "2", "3"}) {
                            s.tell(p.given, Say{word});
                          }
                          p.stop();
                        },
                        s.observer));
    s.tell(s.observer, s.step(crash));  // so that all of it waits for the restart
  });
}

TEST(WatchesAnywhere, ReportAnEndDuringACoAwait) {
  check({"end:stopped last", actor}, [](Stage& s) {
    watch_other(s);
    s.tell(s.observer, s.nap(300ms));
    s.tell(s.other, s.step(
                        [&s](Puppet& p) {
                          s.tell(p.given, Say{"last"});
                          p.stop();
                        },
                        s.observer));
  });
}

TEST(WatchesAnywhere, ReportAnEndBehindUnstashedMessages) {
  check({"last end:stopped", actor}, [](Stage& s) {
    watch_other(s);
    s.in(s.other, [&s](Puppet& p) { s.tell(p.given, Knock{"last"}); }, s.observer);
    s.on_start = open_up;
    s.tell(s.observer, s.step(crash));
    s.run(10ms);
    s.tell(s.other, s.step(quit));
  });
}

TEST(WatchesAnywhere, LetTheActorSleepAfterTheLossOfTheWatchersNode) {
  check({"sleeps", awake & here}, [](Stage& s) {
    s.in(s.find("n2/watcher"), [](Puppet& p) { p.watch(p.given); }, s.other);
    s.run();
    s.world.crash("n2");
    s.on_stop = s.saying("sleeps");
    s.run(10s);
  });
}

}  // namespace
}  // namespace troupe::places
