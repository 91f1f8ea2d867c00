// A handler is a transaction, also when it waits or refuses. Nodes die in the model's tests.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <stdexcept>
#include <string>

#include "actors/cell/cell_parts.hpp"
#include "actors/patterns/reply_stream.hpp"
#include "actors/state/testing/booker.hpp"
#include "base/log_tap.hpp"

namespace troupe::actors::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using Answer = Task<AskResult<int>>;
using Transactions = BookerTest;

void pay_bob(Booker& self) {
  self.cents -= 900;
  self.deliver(self.other("bob"), Credit{900});
  self.remind(1s, Credit{5});
  (void)self.other("bob").tell(Credit{7});
}

TEST_F(Transactions, EachErrorUndoesAnAskOrATellWithItsMessages) {
  const AskError refusal = Refusal{"no"}.error();
  const auto expect_undone = [&](const auto& message) {
    EXPECT_FALSE(system_.ask(booker(), message).ok());
    EXPECT_EQ(booker().tell(message), base::Outcome::accepted);
    EXPECT_EQ(stored_cents(), 0);
    EXPECT_EQ(stored_cents("bob"), 0);
  };
  steps_.enter = [](Booker& self) -> Answer {
    pay_bob(self);
    throw Refusal{"no"};
    co_return 0;
  };
  expect_undone(Enter{});
  for (const AskError& error : {refusal, AskError{}}) {
    steps_.enter = [&error](Booker& self) -> Answer {
      pay_bob(self);
      co_return error;
    };
    expect_undone(Enter{});
    steps_.enter_by_reply = [&error](Booker& self, ReplyTo<int> reply) {
      reply.fail(error);
      pay_bob(self);
    };
    expect_undone(EnterByReply{});
    expect_undone(EnterByReply{error.text()});
  }
}

struct Checker : Actor {
  using Protocol = actors::Protocol<Credit, Act>;
  base::Result<void> on(const Credit& m) {
    cents += m.cents;
    return cents < 0 ? base::Error{base::Errc::refused, "no"} : base::Result<void>{};
  }
  [[nodiscard]] int on(const Act& /*unused*/) const { return cents; }
  int cents = 0;
  TROUPE_STATE(cents)
};

TEST_F(Transactions, AReturnedErrorUndoesATell) {
  const auto checker = system_.spawn<Checker>();
  EXPECT_EQ(checker.tell(Credit{5}), base::Outcome::accepted);
  EXPECT_EQ(checker.tell(Credit{-9}), base::Outcome::accepted);
  EXPECT_EQ(system_.ask(checker, Act{}).value(), 5);
}

TEST_F(Transactions, RefusingAnEarlierRequestUndoesNothing) {
  ReplyTo<int> earlier;
  steps_.enter_by_reply = [&](Booker& self, ReplyTo<int> reply) {
    ++self.cents;
    std::exchange(earlier, std::move(reply)).refuse("replaced");
  };
  EXPECT_EQ(booker().tell(EnterByReply{}), base::Outcome::accepted);
  auto first = booker().ask(EnterByReply{});
  EXPECT_EQ(booker().tell(EnterByReply{}), base::Outcome::accepted);
  EXPECT_EQ(first.get().error().text(), "replaced");
  EXPECT_EQ(stored_cents(), 3);
}

TEST_F(Transactions, ARefusalAfterAStoredPartSaysSoUnlessThatWasMeant) {
  for (const bool is_meant : {false, true}) {
    steps_.enter = [is_meant](Booker& self) -> Answer {
      self.cents += 100;
      if (is_meant) {
        co_await Booker::saved();
      }
      co_await Booker::delay(1s);
      self.cents -= 99;
      throw Refusal{"no"};
    };
    EXPECT_EQ(system_.ask(booker(), Enter{}).error().kind,
              is_meant ? AskError::Kind::refusal : AskError::Kind::may_have_run);
  }
  EXPECT_EQ(stored_cents(), 2) << "the last stretch has made up for the first";
}

TEST_F(Transactions, ARefusalAfterAStashWithAChangeSaysSo) {
  steps_.enter_by_reply = [](Booker& self, ReplyTo<int> reply) {
    if (++self.cents > 1) {
      throw Refusal{"no"};
    }
    (void)self.stash(EnterByReply{}, std::move(reply));
    self.unstash_all();
  };
  EXPECT_EQ(system_.ask(booker(), EnterByReply{}).error().kind, AskError::Kind::may_have_run);
  EXPECT_EQ(system_.ask(booker(), EnterByReply{}).error().kind, AskError::Kind::refusal);
  EXPECT_EQ(stored_cents(), 2);
}

TEST_F(Transactions, AStashedRequestWithAChangeSaysSoWhenItsActorStops) {
  steps_.enter_by_reply = [](Booker& self, ReplyTo<int> reply) {
    if (++self.cents > 1) {
      throw Refusal{"no"};
    }
    (void)self.stash(EnterByReply{}, std::move(reply));
    self.stop();
  };
  EXPECT_EQ(system_.ask(booker(), EnterByReply{}).error().kind, AskError::Kind::may_have_run);
  EXPECT_EQ(stored_cents(), 1);
}

struct Latecomer : Actor {
  using Protocol = actors::Protocol<Enter, Act>;
  Task<> on(Enter /*unused*/, ReplyTo<int> reply) {
    cents -= 100;
    co_await delay(1s);
    reply.refuse("no");
    co_await delay(1s);
    cents += 100;
  }
  [[nodiscard]] int on(const Act& /*unused*/) const { return cents; }
  int cents = 0;
  TROUPE_STATE(cents)
};

TEST_F(Transactions, ACoroutineThatGoesOnAfterItsRefusalIsUndoneWhole) {
  const auto late = system_.spawn<Latecomer>();
  EXPECT_EQ(system_.ask(late, Enter{"1"}).error().text(), "no");
  EXPECT_EQ(system_.ask(late, Act{}).value(), 0);
}

struct Item {
  int price = 5;
  TROUPE_MESSAGE(Item, price)
};
struct LaterItem {
  int price = 5;
  int stock = 0;
  TROUPE_MESSAGE(Item, price, stock)
};
template <class Value>
struct Shop : Actor {
  using Protocol = actors::Protocol<Credit>;
  Task<> on(Credit m) {
    const int price = items[1].price;
    co_await delay(1s);
    if (m.cents < price) {
      throw Refusal{"too dear"};
    }
  }
  StoredMap<int, Value> items;
  TROUPE_STATE(items)
};

TEST(TransactionsOfALaterVersion, ReadingAnItemIsNoStoredPart) {
  troupe::testing::MemoryStore store;
  const auto buy = [&store]<class Value>(Value /*unused*/, int cents) {
    troupe::testing::TestSystem system;
    system.host<Shop<Value>>("shop", {.store = &store});
    return system.ask(system.find<Shop<Value>>("shop"), Credit{cents});
  };
  EXPECT_TRUE(buy(Item{}, 5).ok());
  EXPECT_EQ(buy(LaterItem{}, 1).error().text(), "too dear");
}

TEST_F(Transactions, ACoroutineWithOnceDeliversOnlyWhenItAnswers) {
  steps_.enter = [](Booker& self) -> Answer {
    pay_bob(self);
    co_await Booker::delay(3s);
    co_return 1;
  };
  auto paying = booker().ask(Enter{"1"});
  system_.advance(2s);
  EXPECT_EQ(act([](Booker&) {}, "bob").value(), 7) << "only the tell has left";
  EXPECT_TRUE(paying.get().ok());
  EXPECT_EQ(stored_cents("bob"), 907);
}

TEST_F(Transactions, AStopUndoesACoroutineBeforeOnStopSavesIt) {
  AnyRef cell;
  steps_.enter = [&cell](Booker& self) -> Answer {
    cell = self.cell().ref();
    self.cents += 100;
    co_await Booker::delay(3s);
    co_return self.cents;
  };
  auto cut_off = booker().ask(Enter{"1"});
  system_.advance(1s);
  system_.stop(cell);
  EXPECT_FALSE(cut_off.get().ok());
  EXPECT_EQ(system_.ask(booker(), Enter{"1"}).value(), 100);
}

TEST_F(Transactions, NoticesAndCallbacksWaitForACoroutineAndKeepTheirOrder) {
  steps_.on_credited = [](Booker& self) { self.cents += 50; };
  steps_.enter = [this](Booker& self) -> Answer {
    self.deliver(self.other("bob"), Credit{});
    self.watch(AnyRef{});
    const int rest = self.cents - 30;
    co_await Booker::delay(1s);
    for (const char* const name : {"first", "second"}) {
      self.cell().give_notice([this, name] { steps_.notices.emplace_back(name); });
    }
    co_await Booker::delay(1s);
    steps_.notices.emplace_back("answer");
    co_return self.cents = rest;
  };
  EXPECT_TRUE(system_.ask(booker(), Enter{}).ok());
  EXPECT_EQ(stored_cents(), 20);
  EXPECT_THAT(steps_.notices, ElementsAre("answer", "ended", "first", "second"));
}

TEST_F(Transactions, ACoroutineThatWaitsForANoticeIsNamed) {
  struct Lines final : base::LogTap {
    void on_log(base::LogLevel /*level*/, std::string_view /*part*/,
                std::string_view text) override {
      all += text;
    }
    std::string all;
  } lines;
  steps_.enter = [](Booker& self) -> Answer {
    self.deliver(self.other("bob"), Credit{});
    co_await Booker::delay(15s);
    co_return 0;
  };
  base::LogTap* const before = base::LogTap::set(&lines);
  EXPECT_EQ(booker().tell(Enter{}), base::Outcome::accepted);
  system_.advance(9s);
  EXPECT_EQ(lines.all, "");
  system_.advance(1min);
  (void)base::LogTap::set(before);
  EXPECT_THAT(lines.all, HasSubstr("its coroutine for Enter has held notices back"));
}

TEST_F(Transactions, ARefusedNoticeIsUndoneAndComesAgain) {
  system_.allow_exception("answers nobody");
  int runs = 0;
  steps_.on_credited = [&runs](Booker& self) {
    self.cents += 50;
    if (++runs == 1) {
      throw Refusal{"not now"};
    }
  };
  EXPECT_TRUE(act([](Booker& self) { self.deliver(self.other("bob"), Credit{}); }).ok());
  EXPECT_EQ(stored_cents(), 50);
  EXPECT_TRUE(has_event("handler of Replied fails: not now"));
}

TEST_F(Transactions, AForwardHoldsItsChangesUntilTheOtherActorAnswers) {
  steps_.enter_by_reply = [](Booker& self, ReplyTo<int> reply) {
    self.cents += 100;
    (void)reply.forward(self.other("bob"), Enter{});
  };
  for (const bool refuses : {true, false}) {
    steps_.enter = [refuses](Booker& /*self*/) -> Answer {
      co_await Booker::delay(1s);
      co_return refuses ? AskResult<int>{Refusal{"no"}.error()} : AskResult<int>{1};
    };
    auto forwarded = booker().ask(EnterByReply{std::to_string(static_cast<int>(refuses))});
    system_.advance(500ms);
    EXPECT_EQ(act([](Booker& self) { ++self.cents; }).value(), refuses ? 1 : 102);
    EXPECT_EQ(forwarded.get().ok(), !refuses);
  }
}

TEST_F(Transactions, APlainAskThatIsForwardedAfterAChangeIsNotSaidToBeRefused) {
  steps_.act = [](Booker&) { throw Refusal{"no"}; };
  for (const int change : {0, 1}) {
    steps_.enter_by_reply = [change](Booker& self, ReplyTo<int> reply) {
      (void)reply.forward(self.other("bob"), Act{});
      self.cents += change;
    };
    EXPECT_EQ(system_.ask(booker(), EnterByReply{}).error().kind,
              change == 0 ? AskError::Kind::refusal : AskError::Kind::may_have_run);
  }
  steps_.act = [](Booker&) {};
  EXPECT_TRUE(system_.ask(booker(), EnterByReply{}).ok());
}

TEST_F(Transactions, AForwardWithoutAChangeOrToItselfHoldsNothing) {
  steps_.enter = [](Booker& self) -> Answer { co_return co_await self.other("a").ask<Act>(); };
  steps_.act = [](Booker&) {};
  steps_.enter_by_reply = [](Booker& self, ReplyTo<int> reply) {
    (void)reply.forward(self.other("bob"), Enter{});
  };
  EXPECT_TRUE(system_.ask(booker(), EnterByReply{"1"}).ok());
  steps_.enter_by_reply = [](Booker& self, ReplyTo<int> reply) {
    ++self.cents;
    (void)reply.forward(self.other("a"), Act{});
  };
  EXPECT_EQ(system_.ask(booker(), EnterByReply{"2"}).value_or(-1), 1);
}

TEST_F(Transactions, AStopAfterAForwardWaitsForTheCommit) {
  steps_.enter_by_reply = [](Booker& self, ReplyTo<int> reply) {
    self.cents -= 100;
    (void)reply.forward(self.other("bob"), Act{});
    self.stop();
  };
  steps_.act = [](Booker& self) { self.cents += 100; };
  EXPECT_TRUE(system_.ask(booker(), EnterByReply{"1"}).ok());
  EXPECT_EQ(stored_cents(), -100);
  EXPECT_EQ(stored_cents("bob"), 100);
}

TEST_F(Transactions, AStopInACoroutineWithOnceWaitsForTheCommit) {
  steps_.enter = [](Booker& self) -> Answer {
    self.cents += 100;
    self.stop();
    co_await Booker::delay(1s);
    co_return 1;
  };
  EXPECT_TRUE(system_.ask(booker(), Enter{"1"}).ok());
  EXPECT_EQ(stored_cents(), 100);
}

TEST_F(Transactions, RivalForwardsEndAndCreateNoMoney) {
  steps_.act = [](Booker& self) { self.cents += 100; };
  steps_.enter_by_reply = [](Booker& self, ReplyTo<int> reply) {
    self.cents -= 100;
    (void)reply.forward(self.other(self.cell().label() == "booker/a" ? "bob" : "a"), Act{});
  };
  EXPECT_EQ(booker().tell(EnterByReply{"1"}), base::Outcome::accepted);
  EXPECT_EQ(booker("bob").tell(EnterByReply{"2"}), base::Outcome::accepted);
  system_.advance(2min);
  EXPECT_EQ(stored_cents(), 0);
  EXPECT_EQ(stored_cents("bob"), 0);
}

TEST_F(Transactions, ARefusalUndoesWhatWasForwardedToTheSameActor) {
  steps_.enter_by_reply = [](Booker& self, ReplyTo<int> reply) {
    (void)reply.forward(self.other("a"), Act{});
  };
  steps_.act = [](Booker& self) {
    self.cents -= 400;
    throw Refusal{"no"};
  };
  EXPECT_EQ(system_.ask(booker(), EnterByReply{"1"}).error().text(), "no");
  EXPECT_EQ(stored_cents(), 0);
}

struct Slowly {
  using Reply = int;
  TROUPE_MESSAGE(Slowly)
};
struct Slow : Actor {
  using Protocol = actors::Protocol<Slowly, Act, Credit>;
  static Task<int> on(Slowly /*unused*/) {
    co_await delay(3s);
    co_return 1;
  }
  static int on(const Act& /*unused*/) { throw Refusal{"no"}; }
  static void on(const Credit& /*unused*/) { throw std::runtime_error{"broken"}; }
};
/// Each of its handlers is undone after its forward has left.
struct Forwarder : Actor {
  using Protocol = actors::Protocol<Enter, Act>;
  Task<> on(Enter m, ReplyTo<int> reply) {
    cents -= 100;
    (void)reply.forward(find<Slow>("slow"), Slowly{});
    if (m.id == "restarts") {
      const auto child = spawn<Slow>({.restart = {.restarts_max = 0}}).value();
      (void)child.tell(Credit{});
      co_return;
    }
    co_await delay(1s);
    if (m.id == "refuses") {
      throw Refusal{"no"};
    }
    throw std::runtime_error{"broken"};
  }
  [[nodiscard]] int on(const Act& /*unused*/) const { return cents; }
  int cents = 0;
  TROUPE_STATE(cents)
};

TEST_F(Transactions, TheAnswerToAForwardConfirmsNoHandlerThatIsUndone) {
  system_.allow_exception("broken");
  system_.host<Slow>("slow");
  system_.host<Forwarder>("forwarder/*", {.store = &store_});
  for (const char* const id : {"restarts", "refuses", "throws"}) {
    const auto forwarder = system_.find<Forwarder>("forwarder", id);
    EXPECT_FALSE(system_.ask(forwarder, Enter{id}).ok()) << id;
    system_.advance(1min);
    EXPECT_EQ(system_.ask(forwarder, Act{}).value_or(-1), 0) << id;
  }
}

struct OpenForwarder : Actor {
  using Protocol = actors::Protocol<EnterByReply, EnterLater>;
  static constexpr bool reentrant = true;
  void on(const EnterByReply& /*unused*/, ReplyTo<int> reply) {
    ++cents;
    (void)reply.forward(find<Slow>("slow"), Act{});
  }
  Task<> on(EnterLater /*unused*/, StoredReplyTo<int> asker) {
    askers.push_back(std::move(asker));
    co_await delay(1s);
    throw Refusal{"no"};
  }
  int cents = 0;
  std::vector<StoredReplyTo<int>> askers;
  TROUPE_STATE(cents, askers)
};

TEST_F(Transactions, AReentrantHandlerThatHasStoredAPartIsNotSaidToBeRefused) {
  system_.host<Slow>("slow");
  system_.host<OpenForwarder>("open", {.store = &store_});
  const auto open = system_.find<OpenForwarder>("open");
  EXPECT_EQ(system_.ask(open, EnterByReply{"1"}).error().kind, AskError::Kind::may_have_run);
  EXPECT_EQ(system_.ask(open, EnterLater{"2"}).error().kind, AskError::Kind::may_have_run);
}

TEST_F(Transactions, ADeliveryThatWouldStoreAPartFailsWithTheRewrite) {
  system_.allow_exception("would store changes before its answer");
  steps_.enter_by_reply = [](Booker& self, ReplyTo<int> reply) {
    ++self.cents;
    (void)self.stash(EnterByReply{}, std::move(reply));
  };
  const auto send = [](Booker& self) {
    self.deliver(self.other("a"), EnterByReply{}, {.attempts = 2});
  };
  EXPECT_TRUE(act(send, "bob").ok());
  EXPECT_EQ(stored_cents(), 0);
  EXPECT_THAT(steps_.notices, ElementsAre(HasSubstr("take a StoredReplyTo")));
}

TEST_F(Transactions, APipedReplyBelongsToTheHandlerOfADelivery) {
  int runs = 0;
  steps_.enter_by_reply = [&runs](Booker& self, ReplyTo<int> reply) {
    const auto held = std::make_shared<ReplyTo<int>>(std::move(reply));
    self.pipe(self.other("c").ask(Credit{}), [&self, &runs, held](const AskResult<void>&) {
      self.cents += 100;
      ++runs < 3 ? held->fail({}) : held->send(0);
    });
  };
  const auto send = [](Booker& self) { self.deliver(self.other("a"), EnterByReply{}); };
  EXPECT_TRUE(act(send, "bob").ok());
  EXPECT_EQ(stored_cents(), 100);
  EXPECT_EQ(runs, 3);
}

/// Its coroutines wait side by side.
struct Open : Actor {
  using Protocol = actors::Protocol<Credit, Act>;
  static constexpr bool reentrant = true;
  Task<> on(Credit m) {
    const std::string& first = names.front();
    cents += std::max(m.cents, 0);
    co_await delay(std::chrono::seconds{std::abs(m.cents)});
    cents += m.cents < 0 ? 100 : static_cast<int>(first.size());
    if (m.cents < 0) {
      throw Refusal{"no"};
    }
  }
  [[nodiscard]] int on(const Act& /*unused*/) const { return cents; }
  int cents = 0;
  std::vector<std::string> names{std::string(40, 'x')};
  TROUPE_STATE(cents, names)
};

TEST_F(Transactions, ARefusalUndoesItsOwnTellBesideAnotherThatHasStoredAPart) {
  const auto open = system_.spawn<Open>();
  EXPECT_EQ(open.tell(Credit{2}), base::Outcome::accepted);
  EXPECT_EQ(open.tell(Credit{-1}), base::Outcome::accepted);
  system_.advance(3s);
  EXPECT_EQ(system_.ask(open, Act{}).value(), 42);
}

struct Draw {
  using Reply = Stream<int>;
  TROUPE_MESSAGE(Draw)
};
struct Drawer : Actor {
  using Protocol = actors::Protocol<Draw, Act>;
  void on(const Draw& /*unused*/, StreamWriter<int> to) {
    (void)to.try_write(++number);
    throw Refusal{"no"};
  }
  [[nodiscard]] int on(const Act& /*unused*/) const { return number; }
  int number = 0;
  TROUPE_STATE(number)
};

TEST_F(Transactions, ARefusedStreamIsUndoneWithItsItems) {
  const auto drawer = system_.spawn<Drawer>();
  steps_.enter = [drawer](Booker& /*self*/) -> Answer {
    const auto stream = co_await drawer.ask<Draw>();
    StreamReader<int> reader{stream.value()};
    auto next = reader.next();
    const auto item = co_await next;
    co_return item.ok() ? AskResult<int>{0} : AskResult<int>{item.error()};
  };
  EXPECT_EQ(system_.ask(booker(), Enter{}).error().text(), "no");
  EXPECT_EQ(system_.ask(drawer, Act{}).value(), 0);
}

}  // namespace
}  // namespace troupe::actors::testing
