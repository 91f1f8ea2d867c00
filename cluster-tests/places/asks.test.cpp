#include <gtest/gtest.h>

#include "cluster-tests/places/stage.hpp"

namespace troupe::places {
namespace {

using namespace std::chrono_literals;

TEST(AsksAnywhere, GetAReplyARefusalOrAnException) {
  check({"ok refusal may_have_run may_have_run", anywhere | crowd}, [](Stage& s) {
    s.note_end(s.other.ask(s.step(nothing)));
    s.note_end(s.other.ask(s.step([](Puppet&) { throw actors::Refusal{"no"}; })));
    s.note_end(s.other.ask(s.step(crash)));
    s.note_end(s.other.ask(s.step([](Puppet&) { throw Say{"no std::exception"}; })));
  });
}

TEST(AsksAnywhere, AreNotDisturbedByALateReply) {
  check({"may_have_run ok", anywhere | crowd}, [](Stage& s) {
    s.note_end(s.other.ask(s.nap(1s), 500ms));
    s.note_end(s.other.ask(s.step(nothing)));
  });
}

TEST(AsksAnywhere, AreNotHandledAfterTheirDeadline) {
  check({"no"}, [](Stage& s) {
    s.tell(s.other, s.nap(700ms));
    (void)s.other.tell_within(100ms, Say{"told"});
    s.note_if(s.world.finish(s.other.ask(Say{"asked"}, 500ms)).ok());
  });
}

TEST(AsksAnywhere, BehindAStopEnd) {
  const Row row{
      "not_run", anywhere | crowd, {{named | pool | crowd, "ok", differs::name_outlives_actor}}};
  check(row, [](Stage& s) {
    s.tell(s.other, s.step(quit));
    s.note_end(s.other.ask(s.step(nothing)));
  });
}

TEST(AsksAnywhere, EndWithADroppedReplyTo) {
  check({"may_have_run", anywhere | crowd},
        [](Stage& s) { s.note_end(s.other.ask(s.late([](Puppet& p) { p.asker = {}; }), 1h)); });
}

TEST(AsksAnywhere, CanBeForwarded) {
  check({"forwarded ok", anywhere | crowd}, [](Stage& s) {
    s.world.start("n5");
    s.run(500ms);
    s.note_end(s.other.ask(s.late([](Puppet& p) {
      (void)p.asker.forward(p.find<PuppetProtocol>("n5/x"), Say{"forwarded"});
    })));
  });
}

TEST(AsksAnywhere, GetAPipedReplyBehindEarlierTells) {
  check({"1 2 3 reply", anywhere | crowd}, [](Stage& s) {
    // G2 orders a reply behind what is in the mailbox. The reply to an ask that a move has passed
    // on returns by way of the old node, and may arrive before the tells.
    if (s.world.is_running("n3")) {
      s.in(s.other, nothing);
    }
    const Step rows = [&s](Puppet& p) {
      for (const char* word : {"1", "2", "3"}) {
        s.tell(p.given, Say{word});
      }
    };
    s.tell(s.observer, s.awaiting([&s, rows](Puppet& p) -> actors::Task<> {
      p.pipe(s.other.ask(s.step(rows, p.self())),
             [&s](const actors::AskResult<void>&) { s.note("reply"); });
      co_await Puppet::delay(400ms);
    }));
  });
}

TEST(AsksAnywhere, GetAPipedReplyBeforeTheRepliersEnd) {
  check({"last reply end:stopped", actor}, [](Stage& s) {
    s.in(s.other, nothing);
    const Step last = [&s](Puppet& p) {
      s.tell(p.given, Say{"last"});
      p.stop();
    };
    s.in(s.observer, [&](Puppet& p) {
      p.watch(s.other);
      p.pipe(s.other.ask(s.step(last, p.self())),
             [&s](const actors::AskResult<void>&) { s.note("reply"); });
    });
  });
}

TEST(AsksAnywhere, RunThoughDiscarded) {
  check({"ran", actor, {{here, "", differs::abandoned_ask}}}, [](Stage& s) {
    s.in(s.other, nothing);
    s.in(s.observer, [&s](Puppet&) { (void)s.other.ask(Say{"ran"}); });
  });
}

TEST(AsksAnywhere, KeepOneOrderWithTellsAndSends) {
  check({"1 2 3 4 5"}, [](Stage& s) {
    s.tell(s.observer, s.awaiting([&s](Puppet&) -> actors::Task<> {
      s.tell(s.other, Say{"1"});
      const Say second{"2"};
      auto asked = s.other.ask(second);
      s.tell(s.other, Say{"3"});
      const Say fourth{"4"};
      (void)co_await s.other.send(fourth);
      s.tell(s.other, Say{"5"});
      (void)co_await asked;
    }));
  });
}

TEST(AsksAnywhere, LeaveATellToOutliveItsSender) {
  check({"told", anywhere | crowd}, [](Stage& s) {
    s.in(s.observer, [&s](Puppet& p) {
      s.tell(s.other, s.nap(200ms));
      s.tell(s.other, Say{"told"});
      p.stop();
    });
  });
}

TEST(AsksAnywhere, OutliveTheirAsker) {
  check({"ran", anywhere, {{pool, "", differs::abandoned_ask}}}, [](Stage& s) {
    s.in(s.observer, [&s](Puppet& p) {
      s.tell(s.other, s.nap(2s));
      p.pipe(s.other.ask(Say{"ran"}), [&s](const actors::AskResult<void>&) { s.note("reply"); });
      p.stop();
    });
    s.run(2s);
  });
}

TEST(AsksAnywhere, GetAPipedReplyAfterARunningCoroutine) {
  check({"done reply", anywhere | crowd}, [](Stage& s) {
    s.tell(s.observer, s.awaiting([&s](Puppet& p) -> actors::Task<> {
      p.pipe(s.other.ask(s.step(nothing)),
             [&s](const actors::AskResult<void>&) { s.note("reply"); });
      co_await Puppet::delay(400ms);
      p.note("done");
    }));
  });
}

TEST(AsksAnywhere, GetAReplyThatPrecedesAnException) {
  const Row row{"ok", anywhere | crowd, {{stored, "may_have_run", differs::reply_waits_for_store}}};
  check(row, [](Stage& s) {
    s.note_end(s.other.ask(s.late([](Puppet& p) {
      p.asker.send({});
      crash(p);
    })));
  });
}

TEST(AsksAnywhere, CanBeAnsweredByALaterMessage) {
  check({"ok", anywhere, {{pool, "may_have_run", differs::worker_takes_one}}}, [](Stage& s) {
    auto asked = s.other.ask(s.late(nothing), 1s);
    s.tell(s.other, s.step([](Puppet& p) { p.asker.send({}); }));
    s.note_end(std::move(asked));
  });
}

TEST(AsksAnywhere, GetAPipedReplyBeforeLaterTells) {
  check({"before reply after", actor}, [](Stage& s) {
    s.in(s.other, nothing, s.observer);
    s.run(500ms);
    const DoLate answer = s.late([&s](Puppet& p) {
      s.tell(p.given, Say{"before"});
      p.asker.send({});
      s.tell(p.given, Say{"after"});
    });
    s.in(s.observer, [&](Puppet& p) {
      p.pipe(s.other.ask(answer), [&s](const actors::AskResult<void>&) { s.note("reply"); });
    });
  });
}

}  // namespace
}  // namespace troupe::places
