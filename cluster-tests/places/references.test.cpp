#include <gtest/gtest.h>

#include "cluster-tests/places/stage.hpp"

namespace troupe::places {
namespace {

using namespace std::chrono_literals;

TEST(ReferencesAnywhere, FromSelfEqualThoseOfOthers) {
  check({"yes", actor}, [](Stage& s) { s.note_if(s.self_of(s.other) == s.other); });
}

TEST(ReferencesAnywhere, FromSelfHaveTheName) {
  check({"yes yes", named}, [](Stage& s) {
    s.note_if(s.self_of(s.other).address().name == s.other_name);
    s.note_if(s.other.address().name == s.other_name);
  });
}

TEST(ReferencesAnywhere, FromSelfEqualEachOther) {
  check({"yes yes yes"}, [](Stage& s) {
    s.ref = s.self_of(s.other);
    s.note_if(s.ref == s.self_of(s.other));
    s.in(
        s.other,
        [&s](Puppet& p) {
          s.note_if(p.given == p.self());
          s.note_if(p.given == p.system().ref_of(p.self().id()));
        },
        s.ref);
  });
}

TEST(ReferencesAnywhere, ComeBackEqual) {
  check({"yes yes yes", anywhere | crowd}, [](Stage& s) {
    for (const Ref& ref : {s.observer, s.stored_observer, s.self_of(s.stored_observer)}) {
      s.note_if(s.world.finish(s.other.ask(Reflect{ref})).value() == ref);
    }
  });
}

TEST(ReferencesAnywhere, FromSelfReachTheActorAfterASleep) {
  check({"told asked ok sent accepted"}, [](Stage& s) {
    s.ref = s.self_of(s.other);
    s.let_sleep();
    s.tell(s.ref, Say{"told"});
    s.note_end(s.ref.ask(Say{"asked"}));
    s.let_sleep();
    s.tell(s.stored_observer, s.awaiting([&s](Puppet& p) -> actors::Task<> {
      const Say word{"sent"};
      const base::Outcome outcome = co_await s.ref.send(word);
      co_await Puppet::delay(50ms);
      p.note(to_string(outcome));
    }));
  });
}

TEST(ReferencesAnywhere, FromSelfKeepTheirOrderThroughAMove) {
  check({"100", named & there}, [](Stage& s) {
    s.ref = s.self_of(s.other);
    s.begin_move();
    for (int i = 0; i < 100; ++i) {
      s.tell(s.ref, s.step([&s, i](Puppet&) { s.number += s.number == i ? 1 : 0; }));
      s.run(i < 90 ? 2ms : 200ms);
    }
    s.note(std::to_string(s.number));
  });
}

TEST(ReferencesAnywhere, FromSelfOutliveTheSleepOfTheirKeeper) {
  check({"told"}, [](Stage& s) {
    s.in(s.stored_observer, [](Puppet& p) { p.kept = p.given; }, s.self_of(s.other));
    s.let_sleep();
    s.in(s.stored_observer, [&s](Puppet& p) { s.tell(p.kept, Say{"told"}); });
  });
}

TEST(ReferencesAnywhere, FromSelfEndWithAStop) {
  check({"not_run", actor}, [](Stage& s) {
    s.ref = s.self_of(s.other);
    s.in(s.other, quit);
    s.run();
    (void)s.other.tell(s.step(nothing));
    s.run();
    s.note_end(s.ref.ask(s.step(nothing)));
  });
}

TEST(ReferencesAnywhere, FromSelfInAStateStartNoStoppedActor) {
  check({"", stored}, [](Stage& s) {
    s.in(
        s.stored_observer,
        [](Puppet& p) {
          p.kept = p.given;
          p.stop();
        },
        s.self_of(s.other));
    s.world.node("n1").stop(s.other_name);
    s.run(500ms);
    s.in(s.stored_observer, [](Puppet& p) { (void)p.kept.tell(Say{"told"}); });
  });
}

TEST(ReferencesAnywhere, FindAMemberAfterTheRoomHasSlept) {
  check({"yes"}, [](Stage& s) {
    s.in(s.other, [](Puppet& p) { p.every(1h, Say{}); });
    s.in(s.stored_observer, [](Puppet& p) { p.kept = p.given; }, s.self_of(s.other));
    s.let_sleep();
    s.in(s.stored_observer, [&s](Puppet& p) { s.note_if(p.kept == p.given); }, s.self_of(s.other));
  });
}

TEST(ReferencesAnywhere, FindAMemberThatHasSlept) {
  check({"yes yes yes no", stored}, [](Stage& s) {
    s.in(s.stored_observer, [](Puppet& p) { p.kept = p.given; }, s.self_of(s.other));
    s.let_sleep();
    s.in(
        s.stored_observer,
        [&s](Puppet& p) {
          s.note_if(p.kept == p.given);
          s.note_if(p.kept == p.find<PuppetProtocol>(s.other_name));
          s.note_if(std::hash<Ref>{}(p.kept) == std::hash<Ref>{}(p.given));
          s.note_if(same_activation(p.kept, p.given));
        },
        s.self_of(s.other));
  });
}

TEST(ReferencesAnywhere, StopTheirActor) {
  for (const bool is_from_self : {false, true}) {
    check({"stopped", actor}, [is_from_self](Stage& s) {
      s.ref = s.self_of(s.other);
      s.let_sleep();
      s.in(s.other, nothing);
      s.on_stop = s.saying("stopped");
      s.in(s.observer, [&](Puppet& p) { p.stop(is_from_self ? s.ref : s.other); });
    });
  }
}

TEST(ReferencesAnywhere, StopWakesNoActor) {
  check({"", stored}, [](Stage& s) {
    s.in(s.other, nothing);
    s.let_sleep();
    s.on_start = s.saying("woken");
    s.in(s.observer, [&s](Puppet& p) { p.stop(s.other); });
  });
}

TEST(ReferencesAnywhere, ComeBackInReplied) {
  check({"yes", named | pool | crowd}, [](Stage& s) {
    s.on_replied = [&s](const actors::AnyRef& from) { s.note_if(from == s.other); };
    s.in(s.stored_observer, [&s](Puppet& p) { p.deliver(s.other, s.job(nothing)); });
  });
}

TEST(ReferencesAnywhere, FromSelfTakeADelivery) {
  const Row row{"got", anywhere, {{spawned | pool, "may_have_run", differs::deliver_needs_name}}};
  check(row, [](Stage& s) {
    s.ref = s.self_of(s.other);
    s.in(s.stored_observer, [&s](Puppet& p) { p.deliver(s.ref, s.job(s.saying("got"))); });
  });
}

TEST(ReferencesAnywhere, ToOneActorKeepOneOrder) {
  check({"0 1 2 3 0 1 2 3", actor}, [](Stage& s) {
    s.ref = s.self_of(s.other);
    for (const Ref& sender : {s.observer, s.stored_observer}) {
      s.in(sender, [&s](Puppet&) {
        for (int i = 0; i < 4; ++i) {
          s.tell(i % 2 == 0 ? s.other : s.ref, Say{std::to_string(i)});
        }
      });
    }
  });
}

}  // namespace
}  // namespace troupe::places
