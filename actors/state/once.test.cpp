// Requests with `once`: whatever fails, each is handled once, and always gets the same answer.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "actors/state/testing/books.hpp"
#include "actors/state/testing/processes.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using testing::Process;
using testing::Processes;

/// Takes money from an account, and returns what is left.
struct Pay {
  using Reply = std::int64_t;
  std::string id;
  std::int64_t amount = 1;
  bool crashes = false;
  static constexpr auto once = &Pay::id;
  TROUPE_MESSAGE(Pay, id, amount, crashes)
};
/// The same after a second.
struct PayLater {
  using Reply = std::int64_t;
  std::uint32_t number = 0;
  static constexpr auto once = &PayLater::number;
  TROUPE_MESSAGE(PayLater, number)
};
/// The same when Release comes.
struct PayOnRelease {
  using Reply = std::int64_t;
  std::string id;
  static constexpr auto once = &PayOnRelease::id;
  TROUPE_MESSAGE(PayOnRelease, id)
};
struct Release {
  TROUPE_MESSAGE(Release)
};
struct Put {
  std::string id;
  std::int64_t amount = 1;
  static constexpr auto once = &Put::id;
  TROUPE_MESSAGE(Put, id, amount)
};
struct Statement {
  using Reply = std::string;
  std::string id;
  std::uint32_t bytes = 0;
  static constexpr auto once = &Statement::id;
  TROUPE_MESSAGE(Statement, id, bytes)
};
struct Tag {
  std::optional<std::string> id{};
  std::unordered_set<std::string> names{};
  std::unordered_map<int, int> counts{};
  static constexpr auto once = &Tag::id;
  TROUPE_MESSAGE(Tag, id, names, counts)
};
struct Balance {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(Balance)
};

constexpr std::int64_t begin_balance = 10'000;

class Account : public Actor {
 public:
  using Protocol =
      actors::Protocol<Pay, PayLater, PayOnRelease, Release, Put, Statement, Tag, Balance>;
  static constexpr bool reentrant = true;

  std::int64_t on(const Pay& m) {
    if (m.amount > balance_) {
      throw Refusal{"not enough money"};
    }
    balance_ -= m.amount;
    if (m.crashes) {
      throw std::runtime_error{"trouble"};
    }
    return balance_;
  }
  Task<std::int64_t> on(PayLater) {
    co_await delay(1s);
    co_return --balance_;
  }
  void on(const PayOnRelease& m, ReplyTo<std::int64_t> reply) {
    if (is_released_) {
      reply.send(--balance_);
    } else {
      (void)stash(m, std::move(reply));
    }
  }
  void on(const Release&) {
    is_released_ = true;
    unstash_all();
  }
  void on(const Tag&) { --balance_; }
  void on(const Put& m) { balance_ += m.amount; }
  std::string on(const Statement& m) {
    --balance_;
    return std::string(m.bytes, 'x');
  }
  std::int64_t on(const Balance&) const { return balance_; }

 private:
  bool is_released_ = false;
  std::int64_t balance_ = begin_balance;
  TROUPE_STATE(balance_)
};

class Once : public ::testing::Test {
 protected:
  Once() { restart(); }
  /// The process dies. Another one takes the name over.
  void restart() {
    process_ = processes_.start();
    account_ = process_->spawn<Account>("account", ++epoch_);
  }
  template <class M>
  AskResult<ReplyOf<M>> ask(M message) {
    auto pending = account_.ask(std::move(message), 5s);
    processes_.run_for(6s, process_);
    return pending.get();
  }
  std::int64_t paid() { return begin_balance - ask(Balance{}).value(); }
  /// The process dies before the asker has the answer. The asker repeats its request.
  void pay_in_a_crash(bool is_stored) {
    EXPECT_EQ(paid(), 0);
    auto lost = account_.ask(Pay{"a", 7}, 1min);
    process_->scheduler.run_until_idle(100);
    if (is_stored) {
      processes_.clock.set(process_->store.next_event());
      process_->store.run_until(processes_.clock.now());  // commits, and has not called back
    }
    restart();
    EXPECT_EQ(lost.get().error().kind, AskError::Kind::may_have_run);
    EXPECT_EQ(ask(Pay{"a", 7}).value(), 9'993);
    EXPECT_EQ(paid(), 7);
  }

  Processes processes_;
  std::unique_ptr<Process> process_;
  ActorRef<Account> account_;
  std::uint64_t epoch_ = 0;
};

TEST_F(Once, ARepeatedRequestGetsTheFirstAnswer) {
  EXPECT_EQ(ask(Pay{"a", 7}).value(), 9'993);
  EXPECT_EQ(ask(Pay{"b", 1}).value(), 9'992);
  EXPECT_EQ(ask(Pay{"a", 7}).value(), 9'993);
  restart();
  EXPECT_EQ(ask(Pay{"a", 7}).value(), 9'993);
  EXPECT_EQ(ask(Statement{"a", 1}).value(), "x") << "another type has ids of its own";
  EXPECT_EQ(paid(), 9);
}

TEST_F(Once, ARequestWhoseReplyWasLostInACrashIsNotHandledAgain) {
  pay_in_a_crash(true);
}

TEST_F(Once, ARequestThatWasNotStoredIsHandledAgain) {
  pay_in_a_crash(false);
}

TEST_F(Once, NobodyGetsAnAnswerThatIsNotStored) {
  EXPECT_EQ(paid(), 0);
  processes_.database.is_away = true;
  auto first = account_.ask(Pay{"a"}, 1min);
  auto second = account_.ask(Pay{"a"}, 1min);
  processes_.run_for(10s, process_);
  EXPECT_FALSE(first.is_ready() || second.is_ready());
  processes_.database.is_away = false;
  processes_.run_for(10s, process_);
  EXPECT_EQ(first.get().value(), 9'999);
  EXPECT_EQ(second.get().value(), 9'999);
}

TEST_F(Once, ARefusalIsAnAnswer) {
  EXPECT_EQ(ask(Pay{"a", 20'000}).error().reason, "not enough money");
  EXPECT_TRUE(ask(Put{"b", 50'000}).ok());
  restart();
  const auto refused = ask(Pay{"a", 20'000});
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().kind, AskError::Kind::refusal);
  EXPECT_EQ(refused.error().reason, "not enough money");
}

TEST_F(Once, ACrashIsNoAnswer) {
  EXPECT_EQ(ask(Pay{"a", 7, true}).error().kind, AskError::Kind::may_have_run);
  EXPECT_EQ(ask(Pay{"a", 7}).value(), 9'993);
  EXPECT_EQ(ask(Pay{"a", 7}).value(), 9'993);
}

TEST_F(Once, ARepeatedRequestWaitsForTheCoroutineThatHandlesTheFirst) {
  EXPECT_EQ(paid(), 0);
  auto given_up = std::make_unique<Ask<std::int64_t>>(account_.ask(PayLater{1}, 1min));
  auto first = account_.ask(PayLater{1}, 1min);
  processes_.run_for(500ms, process_);
  given_up.reset();
  auto second = account_.ask(PayLater{1}, 1min);
  processes_.run_for(1s, process_);
  EXPECT_EQ(first.get().value(), 9'999);
  EXPECT_EQ(second.get().value(), 9'999);
  EXPECT_EQ(ask(PayLater{1}).value(), 9'999);
  EXPECT_EQ(ask(PayLater{2}).value(), 9'998);
}

TEST_F(Once, ACoroutineThatEndsWithACrashOfItsActorTellsAllItsAskers) {
  EXPECT_EQ(paid(), 0);
  auto first = account_.ask(PayLater{1}, 1min);
  auto second = account_.ask(PayLater{1}, 1min);
  processes_.run_for(500ms, process_);
  EXPECT_FALSE(ask(Pay{"a", 1, true}).ok());
  EXPECT_EQ(first.get().error().kind, AskError::Kind::may_have_run);
  EXPECT_EQ(second.get().error().kind, AskError::Kind::may_have_run);
  EXPECT_EQ(ask(PayLater{1}).value(), 9'999);
}

TEST_F(Once, ARequestThatWasStashedIsHandledLater) {
  auto first = account_.ask(PayOnRelease{"a"}, 1min);
  auto second = account_.ask(PayOnRelease{"a"}, 1min);
  processes_.run_for(1s, process_);
  EXPECT_TRUE(ask(Release{}).ok());
  EXPECT_EQ(first.get().value(), 9'999);
  EXPECT_EQ(second.get().value(), 9'999);
  EXPECT_EQ(ask(PayOnRelease{"a"}).value(), 9'999);
}

TEST_F(Once, AMessageWithoutAReplyIsHandledOnce) {
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(account_.tell(Put{"a", 5}), base::Outcome::accepted);
    EXPECT_EQ(account_.tell(Pay{"a", 1}), base::Outcome::accepted);
  }
  EXPECT_EQ(paid(), -4);
  restart();
  EXPECT_TRUE(ask(Put{"a", 5}).ok());
  EXPECT_EQ(ask(Pay{"a", 1}).value(), 10'004) << "also the first answer to a tell is kept";
  EXPECT_EQ(paid(), -4);
}

TEST_F(Once, AnotherRequestUnderAUsedIdIsRefused) {
  EXPECT_EQ(ask(Pay{"a", 7}).value(), 9'993);
  restart();
  const AskError error = ask(Pay{"a", 500}).error();
  EXPECT_EQ(error.code, base::Errc::already_exists);
  EXPECT_THAT(error.text(), ::testing::HasSubstr("That first request has run"));
  EXPECT_EQ(account_.tell(Pay{"a", 500}), base::Outcome::accepted);
  EXPECT_EQ(paid(), 7);
  EXPECT_EQ(process_->system.recent_dead_letters().size(), 1U);
}

TEST_F(Once, ARepeatMayHaveItsHashTablesInAnotherOrder) {
  Tag tag{"a"};
  Tag same{"a"};
  same.names.reserve(1'000);
  same.counts.reserve(1'000);
  for (int i = 0; i < 50; ++i) {
    tag.names.insert(std::to_string(i));
    tag.counts[i] = i;
    same.names.insert(std::to_string(49 - i));
    same.counts[49 - i] = 49 - i;
  }
  EXPECT_TRUE(ask(tag).ok());
  EXPECT_TRUE(ask(same).ok());
  std::swap(same.counts[1], same.counts[2]);
  EXPECT_FALSE(ask(same).ok());
  EXPECT_EQ(paid(), 1);
}

TEST_F(Once, AnEmptyIdIsRefusedAndAnAbsentOneIsHandledEachTime) {
  EXPECT_EQ(ask(Pay{}).error().code, base::Errc::invalid_argument);
  EXPECT_EQ(ask(PayLater{}).error().kind, AskError::Kind::refusal);
  EXPECT_EQ(ask(Tag{""}).error().kind, AskError::Kind::refusal);
  EXPECT_EQ(account_.tell(Pay{}), base::Outcome::accepted);
  EXPECT_EQ(paid(), 0);
  EXPECT_EQ(process_->system.recent_dead_letters().size(), 1U);
  EXPECT_TRUE(ask(Tag{}).ok() && ask(Tag{}).ok());
  EXPECT_EQ(paid(), 2);
}

TEST_F(Once, AnAnswerThatIsTooLargeUndoesTheHandler) {
  EXPECT_EQ(ask(Statement{"a", 60'000}).value().size(), 60'000U);
  const auto undone = ask(Statement{"b", 70'000});
  ASSERT_FALSE(undone.ok());
  EXPECT_EQ(
      undone.error().reason,
      "the actor crashed: its answer to a request with `once` would take 70016 bytes, and may "
      "take 65536");
  EXPECT_EQ(paid(), 1);
}

TEST_F(Once, AnAnswerIsKeptForADay) {
  const auto pay_all = [&](int first, int end) {
    for (int i = first; i < end; ++i) {
      EXPECT_EQ(account_.tell(Pay{std::to_string(i)}), base::Outcome::accepted);
    }
    processes_.run_for(1min, process_);
    return paid();
  };
  EXPECT_EQ(pay_all(0, 2'000), 2'000);
  EXPECT_EQ(pay_all(0, 300), 2'000);
  processes_.run_for(23h, process_);
  restart();
  EXPECT_EQ(pay_all(700, 1'100), 2'000);
  EXPECT_EQ(ask(Pay{"7"}).value(), begin_balance - 8) << "the first answer";
  processes_.run_for(1h, process_);
  EXPECT_EQ(pay_all(0, 1), 2'001);
  EXPECT_EQ(pay_all(7, 8), 2'001) << "its caller has repeated it";
  EXPECT_EQ(pay_all(1'100, 2'000), 2'001) << "the newest stay whatever their age";
}

TEST_F(Once, AMessageThatWaitsForAnOldAnswerKeepsItsPlace) {
  for (int i = 0; i < 1'500; ++i) {
    EXPECT_EQ(account_.tell(Pay{std::to_string(i)}), base::Outcome::accepted);
  }
  EXPECT_EQ(paid(), 1'500);
  processes_.database.is_away = true;
  auto repeated = account_.ask(Pay{"0"}, 1min);
  auto behind = account_.ask(Balance{}, 1min);
  processes_.run_for(10s, process_);
  EXPECT_FALSE(repeated.is_ready() || behind.is_ready());
  processes_.database.is_away = false;
  processes_.run_for(10s, process_);
  EXPECT_EQ(repeated.get().value(), begin_balance - 1);
  EXPECT_EQ(behind.get().value(), begin_balance - 1'500);
}

TEST_F(Once, WithoutAStoreAnswersOutliveRestarts) {
  account_ = process_->system.spawn<Account>({}).value();
  EXPECT_EQ(ask(Pay{"a"}).value(), 9'999);
  EXPECT_FALSE(ask(Pay{"b", 1, true}).ok());
  EXPECT_EQ(ask(Pay{"a"}).value(), 9'999);
}

/// Lets the test answer.
class Clerk : public Actor {
 public:
  using Protocol = actors::Protocol<Pay, Balance>;
  explicit Clerk(ReplyTo<std::int64_t>* reply) : reply_(reply) {}
  void on(const Pay&, ReplyTo<std::int64_t> reply) {
    ++asked_;
    *reply_ = std::move(reply);
  }
  std::int64_t on(const Balance&) const { return asked_; }

 private:
  ReplyTo<std::int64_t>* reply_;
  std::int64_t asked_ = 0;
  TROUPE_STATE(asked_)
};

TEST_F(Once, AnAnswerFromAnotherThreadIsStoredToo) {
  ReplyTo<std::int64_t> reply;
  auto clerk = process_->spawn<Clerk>("clerk", 1, &reply);
  auto first = clerk.ask(Pay{"a"}, 1min);
  auto second = clerk.ask(Pay{"a"}, 1min);
  processes_.run_for(1s, process_);
  reply.send(5);
  EXPECT_FALSE(first.is_ready()) << "it has to be stored before";
  processes_.run_for(1s, process_);
  EXPECT_EQ(first.get().value(), 5);
  EXPECT_EQ(second.get().value(), 5);
  restart();
  clerk = process_->spawn<Clerk>("clerk", 2, &reply);
  auto third = clerk.ask(Pay{"a"}, 1min);
  auto asked = clerk.ask(Balance{}, 1min);
  processes_.run_for(1s, process_);
  EXPECT_EQ(third.get().value(), 5);
  EXPECT_EQ(asked.get().value(), 1);
}

struct Buy {
  using Reply = std::int64_t;
  std::string id;
  TROUPE_MESSAGE(Buy, id)
};
/// Pays, and asks again until it knows the answer.
class Customer : public Actor {
 public:
  using Protocol = actors::Protocol<Buy>;
  explicit Customer(ActorRef<Account> account) : account_(account) {}
  Task<std::int64_t> on(Buy m) {
    const Pay pay{m.id};
    for (int i = 0; i < 100; ++i) {
      const auto left = co_await account_.ask(pay, 1s);
      if (left.ok()) {
        co_return left.value();
      }
      co_await delay(100ms);
    }
    co_return -1;
  }

 private:
  ActorRef<Account> account_;
};

TEST_F(Once, ARequestWithAnIdCanBeRepeatedUntilItHasAnAnswer) {
  EXPECT_EQ(paid(), 0);
  const auto customer = process_->system.spawn<Customer>({}, account_).value();
  processes_.database.is_away = true;
  auto bought = customer.ask(Buy{"a"}, 1min);
  processes_.run_for(5s, process_);
  processes_.database.is_away = false;
  processes_.run_for(20s, process_);
  EXPECT_EQ(bought.get().value(), 9'999);
  EXPECT_EQ(paid(), 1);
}

/// Holders of one name start, freeze, wake and die at random, over a database that fails at random.
/// Customers repeat their requests until each has an answer. Returns what is wrong.
std::string run_books(std::uint64_t seed, bool ignores_epochs) {
  Processes processes{seed};
  base::Random& random = processes.random;
  processes.database.ignores_epochs = ignores_epochs;
  processes.database.failing = random.chance(0.5) ? 0.1 : 0;
  processes.database.losing_answers = random.chance(0.5) ? 0.1 : 0;
  struct Holder {
    std::unique_ptr<Process> process;
    ActorRef<Account> account;
    bool is_frozen = false;
  };
  constexpr std::uint32_t payments = 60;
  std::vector<Holder> holders;
  std::vector<std::pair<std::uint32_t, Ask<std::int64_t>>> asks;
  std::uint64_t epoch = 0;
  const auto pay = [&](const Holder& holder, std::uint32_t number) {
    asks.emplace_back(
        number, number % 3 == 0
                    ? holder.account.ask(PayLater{number}, 1h)
                    : holder.account.ask(Pay{std::to_string(number), 1, random.chance(0.02)}, 1h));
  };
  for (int step = 0; step < 300; ++step) {
    if (holders.empty() || random.chance(0.03)) {
      auto process = processes.start();
      const auto account = process->spawn<Account>("account", ++epoch);
      holders.push_back({std::move(process), account});
    }
    processes.database.is_away = random.chance(0.05);
    for (Holder& holder : holders) {
      for (std::uint64_t i = random.below(4); i > 0; --i) {
        pay(holder, 1 + static_cast<std::uint32_t>(random.below(payments)));
      }
    }
    Holder& any = holders[random.below(holders.size())];
    any.is_frozen = any.is_frozen != random.chance(0.05);
    const base::Duration time =
        std::chrono::milliseconds{random.below(random.chance(0.1) ? 2'000 : 20)};
    for (Holder& holder : holders) {
      if (!holder.is_frozen) {
        processes.run_for(time / static_cast<int>(holders.size()), holder.process);
      }
    }
    if (random.chance(0.02)) {
      any = std::move(holders.back());
      holders.pop_back();
    }
  }
  processes.database.is_away = false;
  processes.database.failing = processes.database.losing_answers = 0;
  for (Holder& holder : holders) {
    processes.run_for(2h, holder.process);
  }
  const auto process = processes.start();
  const Holder last{nullptr, process->spawn<Account>("account", ++epoch)};
  for (int round = 0; round < 3; ++round) {  // a payment may crash
    for (std::uint32_t number = 1; number <= payments; ++number) {
      pay(last, number);
    }
    processes.run_for(1min, process);
  }
  std::map<std::uint32_t, std::int64_t> answers;
  std::set<std::int64_t> different;
  for (auto& [number, asked] : asks) {
    if (const auto left = asked.get(); left.ok()) {
      if (answers.try_emplace(number, left.value()).first->second != left.value()) {
        return "payment " + std::to_string(number) + " has two answers";
      }
      different.insert(left.value());
    }
  }
  auto balance = last.account.ask(Balance{}, 1min);
  processes.run_for(1min, process);
  const std::int64_t paid = begin_balance - balance.get().value();
  return answers.size() == payments && different.size() == payments && paid == payments
             ? ""
             : std::to_string(answers.size()) + " answers, " + std::to_string(different.size()) +
                   " different, paid " + std::to_string(paid);
}

TEST(OnceBooks, AddUpWhateverFails) {
  testing::expect_books_to_add_up(run_books);
}

TEST(OnceBooks, NoticeAStoreThatIgnoresEpochs) {
  testing::expect_books_to_notice_ignored_epochs(run_books);
}

}  // namespace
}  // namespace troupe::actors
