#include "actors/testing/probe.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "actors/testing/testing.hpp"

namespace troupe::testing::probe_inbox {
namespace {

using namespace std::chrono_literals;
using Texts = std::vector<std::string>;

struct Book {
  int number = 0;
  std::string load{};
  actors::AnyRef from{};
  TROUPE_MESSAGE(Book, number, load, from)
};
struct Charge {
  using Reply = int;
  std::string id;
  static constexpr auto once = &Charge::id;
  TROUPE_MESSAGE(Charge, id)
};
struct Render {
  using Reply = int;
  static constexpr bool idempotent = true;
  std::string load{};
  TROUPE_MESSAGE(Render, load)
};
struct Mail {
  static constexpr bool idempotent = true;
  int number = 0;
  TROUPE_MESSAGE(Mail, number)
};
struct Work {
  TROUPE_MESSAGE(Work)
};
using Partner = actors::Protocol<Book, Charge, Render, Mail>;

class Registry : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Book, Mail>;
  void on(const Book&) {}
  void on(const Mail&) {}

 private:
  TROUPE_STATE()
};

class Sender : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Work>;
  using Plan = std::function<void(Sender&)>;
  Sender(const Plan* plan, Texts* ends) : plan_(*plan), ends_(*ends) {}

  template <class M, class To = Partner>
  void give(M message, const actors::DeliveryOptions& options = {}) {
    deliver(find<To>("partner"), std::move(message), options);
  }
  void give_to(const actors::ActorRef<Partner>& to, int number) { deliver(to, Book{number}); }
  void on(const Work&) { plan_(*this); }
  void on(const actors::Replied<Charge>& m) { ends_.push_back(std::to_string(m.reply)); }
  void on(const actors::Replied<Render>& m) { ends_.push_back(std::to_string(m.reply)); }
  void on(const actors::Undelivered& m) {
    const bool is_refused = m.reason == actors::Undelivered::Reason::refused;
    ends_.push_back(is_refused ? m.why : std::string{to_string(m.reason)});
  }

 private:
  const Plan& plan_;
  Texts& ends_;
  TROUPE_STATE()
};

class ProbeInboxTest : public ::testing::Test {
 protected:
  ProbeInboxTest() { system.host<Sender>("sender", {}, &plan, &ends); }
  void work(Sender::Plan what) {
    plan = std::move(what);
    system.ask(system.find<Sender>("sender"), Work{}).value();
  }

  Sender::Plan plan;
  Texts ends;
  TestSystem system;
  Probe partner = system.probe("partner");
};

TEST_F(ProbeInboxTest, AnswersReachTheSenderAsRepliedAndUndelivered) {
  work([](Sender& sender) {
    sender.give(Charge{"same"});
    sender.give(Charge{"same"});
  });
  partner.expect<Charge>();
  EXPECT_NE(partner.sender(), base::ActorId{});
  partner.reply(7);
  EXPECT_EQ(partner.expect<Charge>().id, "same");  // the test checks what was sent
  partner.refuse("no card");
  EXPECT_THROW(partner.reply(1), Failure);

  work([](Sender& sender) {
    sender.give(Render{});
    sender.give(Render{});
  });
  partner.expect<Render>();
  partner.reply(8);
  partner.expect<Render>();
  partner.refuse("no ink");
  partner.expect_none(1h);
  EXPECT_EQ(ends, (Texts{"7", "no card", "8", "no ink"}));
}

TEST_F(ProbeInboxTest, ShowsAnOpenDeliveryOnceAlthoughItsSenderRepeatsItAndRestarts) {
  work([](Sender& sender) { sender.give(Charge{"slow"}); });
  partner.expect<Charge>();
  partner.expect_none(5min);
  system.stop(system.find<Sender>("sender"));
  partner.expect_none(5min);
  EXPECT_EQ(ends, Texts{});
  partner.reply(3);
  system.advance(1h);
  EXPECT_EQ(ends, Texts{"3"});
}

TEST_F(ProbeInboxTest, NeedsNoAnswersToKeepTheOrderOfMoreThanAFullOutbox) {
  constexpr int count = 10'100;
  work([](Sender& sender) {
    for (int i = 0; i < count; ++i) {
      sender.give(Book{i});
    }
  });
  system.advance(1min);  // they become urgent
  for (int i = 0; i < count; ++i) {
    ASSERT_EQ(partner.expect<Book>().number, i);
  }
  partner.expect_none(1min);
  EXPECT_EQ(ends, Texts{});
}

TEST_F(ProbeInboxTest, NeedsNoAnswersToJobsWithoutAReply) {
  work([](Sender& sender) {
    for (int i = 0; i < 100; ++i) {
      sender.give(Mail{i});
    }
  });
  for (int i = 0; i < 100; ++i) {
    ASSERT_EQ(partner.expect<Mail>().number, i);
  }
  partner.expect_none(1min);
}

TEST_F(ProbeInboxTest, KeepsTheOrderOfIdempotentMessagesForAClassWithState) {
  work([](Sender& sender) {
    sender.give<Mail, Registry>(Mail{});
    sender.give<Book, Registry>(Book{});
  });
  partner.expect<Mail>();
  partner.expect<Book>();
}

TEST_F(ProbeInboxTest, AJobWithoutAnAnswerTimesOutAndComesAgain) {
  work([](Sender& sender) { sender.give(Render{}, {.attempts = 2, .timeout = 1min}); });
  partner.expect<Render>();
  partner.expect<Render>(2min);
  partner.expect_none(5min);
  EXPECT_EQ(ends, Texts{"timed_out"});
}

TEST_F(ProbeInboxTest, TakesLargeBodiesAndReferences) {
  const std::string load(1'000'000, 'x');
  work([&](Sender& sender) { sender.give(Book{1, load, partner.ref()}); });
  const Book book = partner.expect<Book>();
  EXPECT_EQ(book.load, load);
  EXPECT_EQ(book.from, partner.ref());
  work([&](Sender& sender) { sender.give(Render{load}); });
  EXPECT_EQ(partner.expect<Render>().load, load);
}

TEST_F(ProbeInboxTest, ATestMayEndWithOpenWork) {
  work([](Sender& sender) {
    for (int i = 0; i < 2; ++i) {
      sender.give(Render{}, {.attempts = 1});
    }
  });
  work([](Sender& sender) {
    sender.give(Charge{"taken"});
    sender.give(Charge{"queued"});
  });
  work([](Sender& sender) { sender.give(Render{}, {.attempts = 1}); });
  partner.expect<Render>();
  partner.expect<Render>();
  partner.expect<Charge>();
  EXPECT_EQ(partner.queued(), 2U);
  system.finish();
  EXPECT_EQ(ends, Texts{});
}

TEST_F(ProbeInboxTest, ProbesWithOneNameEachGetTheirOwnDeliveries) {
  Probe first = system.probe();
  Probe second = system.probe();
  work([&](Sender& sender) {
    sender.give_to(first.as<Partner>(), 1);
    sender.give_to(second.as<Partner>(), 2);
  });
  EXPECT_EQ(first.expect<Book>().number, 1);
  EXPECT_EQ(second.expect<Book>().number, 2);
  EXPECT_EQ(system.find<Partner>("partner"), partner.ref());
}

TEST_F(ProbeInboxTest, ADeliveryToAStoppedProbeComesBack) {
  system.stop(partner.ref());
  EXPECT_EQ(partner.as<Partner>().tell(Book{}), base::Outcome::stopped);
  work([](Sender& sender) { sender.give(Book{}); });
  EXPECT_EQ(ends, Texts{"no_receiver"});
}

}  // namespace
}  // namespace troupe::testing::probe_inbox
