#include "actors/state/stored_reply_to.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>

#include "actors/cell/cell_parts.hpp"
#include "actors/durable/outbox.hpp"
#include "actors/state/testing/booker.hpp"

namespace troupe::actors::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

struct Tree {
  std::vector<Tree> below;
  std::map<int, std::optional<StoredReplyTo<int>>> askers;
  TROUPE_MESSAGE(Tree, below, askers)
};
static_assert(detail::holds_stored_reply_to<Tree>() && !detail::holds_stored_reply_to<Enter>());

class StoredReplyToTest : public BookerTest {
 protected:
  StoredReplyToTest() {
    steps_.enter_later = [](Booker& self, const std::string& id, const StoredReplyTo<int>& asker) {
      ++self.cents;
      self.askers[id] = asker;
    };
  }
  void answer(int value) {
    const auto send = [value](Booker& self) {
      self.askers.at("1").send(value);
      self.askers.at("1").send(-1);
      self.askers.clear();
    };
    EXPECT_TRUE(act(send).ok());
  }
  void deliver() {
    const auto send = [](Booker& self) {
      self.deliver(self.other("a"), EnterLater{"1"}, {.attempts = 1, .key = "k"});
    };
    EXPECT_TRUE(act(send, "bob").ok());
    system_.advance(1min);
  }
  void stop(const std::string& key) {
    AnyRef cell;
    EXPECT_TRUE(act([&cell](Booker& self) { cell = self.cell().ref(); }, key).ok());
    system_.stop(cell);
  }
};

TEST_F(StoredReplyToTest, AnswersAllRepeatsAlsoInALaterActor) {
  EXPECT_EQ(system_.ask(booker(), EnterLater{"1"}).error().kind, AskError::Kind::may_have_run);
  stop("a");
  auto second = booker().ask(EnterLater{"1"}, 10min);
  system_.advance(5min);
  EXPECT_FALSE(second.is_ready()) << "the actor does not sleep while it is awaited";
  answer(7);
  EXPECT_EQ(second.get().value(), 7);
  EXPECT_EQ(stored_cents(), 1);
  EXPECT_EQ(system_.ask(booker(), EnterLater{"1"}).value(), 7);
}

TEST_F(StoredReplyToTest, LetsItsActorSleepOnceItsAskersHaveGivenUp) {
  AnyRef cell;
  EXPECT_TRUE(act([&cell](Booker& self) { cell = self.cell().ref(); }).ok());
  EXPECT_FALSE(system_.ask(booker(), EnterLater{"1"}).ok());
  system_.advance(1min);
  EXPECT_NE(cell.sink()->prospect(cell.id()), base::Outcome::accepted);
}

TEST_F(StoredReplyToTest, AnAnswerIsUndoneWithItsHandlerAndItsAskerWaitsOn) {
  auto asked = booker().ask(EnterLater{"1"}, 1min);
  const auto refuse = [](Booker& self) {
    self.askers.at("1").send(3);
    self.askers.clear();
    throw Refusal{"no"};
  };
  EXPECT_FALSE(act(refuse).ok());
  answer(7);
  EXPECT_EQ(asked.get().value(), 7);
}

TEST_F(StoredReplyToTest, ItsFirstHandlerMayRefuseThrowOrAnswer) {
  system_.allow_exception("has neither answered its StoredReplyTo");
  system_.allow_exception("a bug");
  const std::map<std::string, std::string> errors{
      {"refuse", "no"}, {"Refusal", "no"}, {"throw", "a bug"}, {"forget", "TROUPE_STATE"}};
  steps_.enter_later = [](Booker& self, const std::string& how, const StoredReplyTo<int>& asker) {
    ++self.cents;
    if (how != "forget") {
      self.queue.push_back(asker);
    }
    if (how == "refuse") {
      asker.refuse("no");
      asker.send(1);
    } else if (how == "answer") {
      asker.send(5);
    } else if (how == "Refusal") {
      throw Refusal{"no"};
    } else if (how == "throw") {
      throw std::runtime_error{"a bug"};
    }
  };
  for (const auto& [how, error] : errors) {
    EXPECT_THAT(system_.ask(booker(), EnterLater{how}).error().reason, HasSubstr(error));
    EXPECT_EQ(stored_cents(), 0) << how;
  }
  EXPECT_THAT(system_.ask(booker(), EnterLater{}).error().reason, HasSubstr("needs an id"));
  EXPECT_EQ(system_.ask(booker(), EnterLater{"answer"}).value(), 5);
  EXPECT_EQ(stored_cents(), 1);
}

struct Saver : Actor {
  using Protocol = actors::Protocol<EnterLater>;
  Task<> on(EnterLater /*unused*/, const StoredReplyTo<int>& given) {
    co_await delay(1s);
    asker = given;
    co_await saved();
    throw Refusal{"no stock"};
  }
  StoredReplyTo<int> asker;
  TROUPE_STATE(asker)
};

TEST_F(StoredReplyToTest, ACoroutineMayRefuseAfterItHasStoredIt) {
  const auto saver = system_.spawn<Saver>();
  for (int repeat = 0; repeat < 2; ++repeat) {
    EXPECT_EQ(system_.ask(saver, EnterLater{"1"}).error().text(), "no stock");
  }
}

TEST_F(StoredReplyToTest, TheLastCopyThatIsErasedEndsTheRequest) {
  auto asked = booker().ask(EnterLater{"1"}, 1min);
  EXPECT_TRUE(act([](Booker& self) { self.queue.push_back(self.askers.at("1")); }).ok());
  EXPECT_TRUE(act([](Booker& self) { self.askers.clear(); }).ok());
  EXPECT_FALSE(asked.is_ready());
  EXPECT_TRUE(act([](Booker& self) { self.queue.clear(); }).ok());
  ASSERT_TRUE(asked.is_ready());
  EXPECT_EQ(asked.get().error().kind, AskError::Kind::may_have_run);
  EXPECT_TRUE(has_event("erased a StoredReplyTo"));
  EXPECT_THAT(system_.ask(booker(), EnterLater{"1"}).error().reason, HasSubstr("erased"));
  EXPECT_EQ(stored_cents(), 1);
}

TEST_F(StoredReplyToTest, ADeliveryUsesNoFurtherAttemptWhileItWaits) {
  deliver();
  stop("a");
  system_.advance(1min);
  EXPECT_TRUE(steps_.notices.empty());
  answer(7);
  EXPECT_EQ(stored_cents(), 1);
  EXPECT_THAT(steps_.notices, ElementsAre("7"));
}

TEST_F(StoredReplyToTest, ADeliveryGetsItsAnswerAlthoughTheReceiverHasErasedItsState) {
  deliver();
  stop("a");
  const auto answer_and_erase = [](Booker& self) {
    self.askers.at("1").send(7);
    self.erase_state();
  };
  EXPECT_TRUE(act(answer_and_erase).ok());
  EXPECT_EQ(stored_cents(), 0);
  EXPECT_THAT(steps_.notices, ElementsAre("7"));
}

TEST_F(StoredReplyToTest, ADeliveryWhoseAnswerIsErasedIsNotTakenForRefused) {
  deliver();
  EXPECT_TRUE(act([](Booker& self) { self.erase_state(); }).ok());
  system_.advance(1min);
  EXPECT_THAT(steps_.reasons, ElementsAre(Undelivered::Reason::reply_dropped));
}

TEST_F(StoredReplyToTest, ARepeatGetsItsAnswerLongAfterTheStateWasErased) {
  int runs = 0;
  steps_.enter_later = [&](Booker& self, const std::string&, const StoredReplyTo<int>& asker) {
    asker.send(++runs);
    self.erase_state();
  };
  EXPECT_EQ(system_.ask(booker(), EnterLater{"1"}).value_or(-1), 1);
  system_.advance(23h);
  EXPECT_EQ(system_.ask(booker(), EnterLater{"1"}).value_or(-1), 1);
}

TEST_F(StoredReplyToTest, AnIdThatIsTooLongForAKeyIsRefusedAndUndone) {
  for (std::size_t bytes = 1'025; bytes < 1'037; ++bytes) {
    const AskError error = system_.ask(booker(), EnterLater{std::string(bytes, 'x')}).error();
    EXPECT_EQ(error.kind, AskError::Kind::refusal);
    EXPECT_EQ(error.reason, "a key of a StoredMap may take 1024 bytes");
  }
  EXPECT_EQ(stored_cents(), 0);
  EXPECT_TRUE(act([](Booker& self) { self.askers[std::string(1'024, 'x')] = {}; }).ok());
}

TEST_F(StoredReplyToTest, ADeliveryWhoseIdIsTooLongForAKeyComesBack) {
  const auto send = [](Booker& self) {
    self.deliver(self.other("a"), EnterLater{std::string(1'100, 'x')});
  };
  EXPECT_TRUE(act(send, "bob").ok());
  EXPECT_EQ(stored_cents(), 0);
  EXPECT_THAT(steps_.reasons, ElementsAre(Undelivered::Reason::refused));
}

TEST_F(StoredReplyToTest, MessagesForAnEmptyOrOverlongKeyEndWithTheRuleAsOnANode) {
  for (const std::string& key : {std::string{}, std::string(300, 'k')}) {
    const auto has_rule = HasSubstr(key.empty() ? "at least one byte" : "at most 255 bytes");
    EXPECT_TRUE(act([&](Booker& self) { self.deliver(self.other(key), Credit{1}); }).ok());
    system_.advance(1min);
    EXPECT_THAT(std::exchange(steps_.notices, {}), ElementsAre(has_rule));
    EXPECT_THAT(system_.ask(booker(key), Act{}).error().reason, has_rule);
    EXPECT_EQ(booker(key).tell(Credit{1}), base::Outcome::no_such_actor);
  }
}

TEST_F(StoredReplyToTest, WorkBeyondALimitIsRefusedAndUndone) {
  const std::string text(70'000, 'x');
  for (const auto& add_work : std::vector<std::function<void(Booker&)>>{
           [&](Booker& self) { self.remind(1s, Credit{1}, text); },
           [&](Booker& self) { self.remind(1s, EnterLater{text}); },
           [&](Booker& self) { self.deliver(self.other("b"), Credit{1}, {.key = text}); }}) {
    const auto result = act([&](Booker& self) {
      ++self.cents;
      add_work(self);
    });
    EXPECT_EQ(result.error().kind, AskError::Kind::refusal);
    EXPECT_THAT(result.error().reason, HasSubstr("may take"));
  }
  EXPECT_EQ(stored_cents(), 0);
}

TEST_F(StoredReplyToTest, ACancelComesTooLate) {
  deliver();
  EXPECT_TRUE(act([](Booker& self) { self.cancel<EnterLater>("k"); }, "bob").ok());
  system_.advance(1min);
  EXPECT_TRUE(steps_.notices.empty());
  answer(7);
  system_.advance(1min);
  EXPECT_THAT(steps_.notices, ElementsAre("7"));
}

TEST_F(StoredReplyToTest, AnOperatorGivesTheReplyUpAndLaterDeliveriesGoOn) {
  deliver();
  const auto recall = [](Booker& self) {
    self.deliver(self.other("a"), Credit{10});
    Outbox& outbox = self.cell().parts().stored->keeper().tables().get<Outbox>();
    EXPECT_TRUE(outbox.recall("booker/a").has_value());
  };
  EXPECT_TRUE(act(recall, "bob").ok());
  EXPECT_EQ(stored_cents(), 11);
  answer(7);
  EXPECT_EQ(stored_cents(), 11);
  EXPECT_THAT(steps_.reasons, ElementsAre(Undelivered::Reason::reply_dropped));
  EXPECT_EQ(steps_.notices.size(), 1U);
}

TEST_F(StoredReplyToTest, AReminderEndsWhenItsHandlerIsStored) {
  EXPECT_TRUE(act([](Booker& self) { self.remind(1s, EnterLater{"1"}); }).ok());
  EXPECT_EQ(stored_cents(), 1);
  const auto expect_no_reminder = [](Booker& self) {
    EXPECT_FALSE(self.cell().parts().stored->keeper().status().stays_awake);
  };
  EXPECT_TRUE(act(expect_no_reminder).ok());
}

}  // namespace
}  // namespace troupe::actors::testing
