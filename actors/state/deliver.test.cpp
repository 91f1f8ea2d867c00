// Messages of deliver(): whoever dies, each arrives once, and in order.
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/state/testing/books.hpp"
#include "actors/state/testing/names.hpp"
#include "actors/state/testing/processes.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using testing::Process;
using testing::Processes;
using testing::SharedNames;

struct Deposit {
  std::int64_t amount = 0;
  std::string wish{};
  TROUPE_MESSAGE(Deposit, amount, wish)
};
struct Transfer {
  using Reply = std::int64_t;
  std::int64_t amount = 0;
  ActorRef<Protocol<Deposit>> to;
  std::string wish{};  ///< what goes wrong
  static constexpr auto once = &Transfer::amount;
  TROUPE_MESSAGE(Transfer, amount, to, wish)
};
struct Book {
  std::int64_t balance = 0;
  std::vector<std::int64_t> sent;      ///< the amounts, in their order
  std::vector<std::int64_t> deposits;  ///< the same
  std::vector<std::string> returned;   ///< why they were
  TROUPE_MESSAGE(Book, balance, sent, deposits, returned)
};
struct GetBook {
  using Reply = Book;
  TROUPE_MESSAGE(GetBook)
};

using Amounts = std::vector<std::int64_t>;

class Account : public Actor {
 public:
  using Protocol = actors::Protocol<Transfer, Deposit, GetBook>;
  /// `crashes`: how many deposits crash this actor.
  explicit Account(int* crashes) : crashes_(crashes) {}

  std::int64_t on(const Transfer& m) {
    book_.balance -= m.amount;
    book_.sent.push_back(m.amount);
    deliver(m.to, Deposit{m.amount, m.wish});
    if (m.wish == "crash the sender") {
      throw std::runtime_error{"trouble"};
    }
    return book_.balance;
  }
  Task<> on(Deposit m) {
    if (m.wish == "wait") {
      co_await delay(25s);
    }
    book_.balance += m.amount;
    book_.deposits.push_back(m.amount);
    if (*crashes_ > 0) {
      --*crashes_;
      throw std::runtime_error{"trouble"};
    }
  }
  void on(const Undelivered& lost) {
    book_.balance += lost.message<Deposit>()->amount;
    book_.returned.push_back(lost.why);
    if (*crashes_ > 0) {
      --*crashes_;
      throw std::runtime_error{"trouble"};
    }
  }
  Book on(const GetBook&) const { return book_; }

 private:
  int* crashes_;
  Book book_;
  TROUPE_STATE(book_)
};
/// Takes deposits up to 100.
class Miser : public Actor {
 public:
  using Protocol = actors::Protocol<Deposit, GetBook>;
  void on(const Deposit& m) {
    if (m.amount > 100) {
      throw Refusal{"too much"};
    }
    book_.deposits.push_back(m.amount);
  }
  Book on(const GetBook&) const { return book_; }

 private:
  Book book_;
  TROUPE_STATE(book_)
};
class Forgetful : public Actor {
 public:
  using Protocol = actors::Protocol<Deposit>;
  void on(const Deposit&) {}
};

/// Each account lives in a process of its own.
class Deliver : public ::testing::Test {
 protected:
  Deliver() : names_(network_->system.core()) {
    start("a");
    start("b");
  }
  /// The account's process dies. Another one takes the name over.
  void start(const std::string& name) { start_as<Account>(name, &crashes_); }
  template <class A, class... Args>
  void start_as(const std::string& name, Args... args) {
    std::unique_ptr<Process>& process = running_[name];
    process = processes_.start();
    process->system.set_resolver(&names_);
    last_ = process->spawn<A>(name, ++epoch_, args...);
    names_.bind(name, last_);
  }
  void run_for(base::Duration time) {
    processes_.run_for(time, network_, running_["a"], running_["b"]);
  }
  void run_until(const std::function<bool()>& condition) {
    for (int i = 0; !condition(); ++i) {
      ASSERT_LT(i, 100'000);
      run_for(100us);
    }
  }
  /// Runs until the account's process stores something, and has not heard that it is stored.
  void store_without_answer(const std::string& name) {
    Process& process = *running_[name];
    run_until([&] { return process.store.next_event() != base::time_never; });
    processes_.clock.set(process.store.next_event());
    process.store.run_until(processes_.clock.now());
  }
  ActorRef<Account> find(const std::string& name) { return ActorRef<Account>{names_.find(name)}; }
  void transfer(std::int64_t amount, const std::string& to = "b", const std::string& wish = "") {
    EXPECT_EQ(find("a").tell(Transfer{amount, find(to), wish}), base::Outcome::accepted);
  }
  Book book(const std::string& name) {
    auto asked = find(name).ask(GetBook{}, 1min);
    run_for(1s);
    return asked.get().value();
  }

  int crashes_ = 0;
  std::uint64_t epoch_ = 0;
  Processes processes_;
  std::unique_ptr<Process> network_ = processes_.start();
  SharedNames names_;
  std::map<std::string, std::unique_ptr<Process>> running_;
  AnyRef last_;  ///< the last actor that was started, by its number
};

TEST(Undelivered, IsReadAsWhatItIsOnly) {
  const StoredDelivery delivery{.type_id = message_type<Deposit>.id,
                                .body = base::to_wire(Deposit{7, ""})};
  const Undelivered lost{{}, "nobody is there", delivery, nullptr};
  EXPECT_EQ(lost.message<Deposit>()->amount, 7);
  EXPECT_FALSE(lost.message<GetBook>());
  EXPECT_THROW((void)*lost.message<GetBook>(), base::WrongResult);
}

TEST_F(Deliver, AMessageArrivesOnce) {
  transfer(5);
  run_for(1min);
  EXPECT_EQ(book("a").balance, -5);
  EXPECT_EQ(book("b").deposits, Amounts{5});
  start("a");
  start("b");
  run_for(1min);
  EXPECT_EQ(book("b").deposits, Amounts{5});
}

TEST_F(Deliver, ASenderThatStartsAgainWithTheSameEpochLosesNothing) {
  start("a");
  for (const std::int64_t amount : {1, 2, 3}) {
    transfer(amount);
    run_for(1s);
    running_["a"]->system.stop(last_);
    run_for(1s);
    last_ = running_["a"]->spawn<Account>("a", epoch_, &crashes_);
    names_.bind("a", last_);
  }
  EXPECT_EQ(book("b").deposits, (Amounts{1, 2, 3}));
}

TEST_F(Deliver, AMessageOutlivesItsSender) {
  running_["b"].reset();
  transfer(5);
  run_for(1min);
  start("a");
  start("b");
  run_for(1min);
  EXPECT_EQ(book("b").deposits, Amounts{5});
}

TEST_F(Deliver, AReceiverThatDiesBeforeItsAnswerHasTheMessageOnce) {
  (void)book("b");
  transfer(5);
  store_without_answer("b");
  start("b");
  EXPECT_EQ(book("b").deposits, Amounts{5});
  run_for(1min);
  EXPECT_EQ(book("b").deposits, Amounts{5});
}

TEST_F(Deliver, MessagesKeepTheirOrder) {
  for (std::int64_t amount = 1; amount <= 30; ++amount) {
    transfer(amount, "b", amount == 3 ? "wait" : "");
    if (amount % 10 == 0) {
      run_for(20ms);
      start(amount == 10 ? "a" : "b");
    }
  }
  run_for(10min);
  EXPECT_EQ(book("a").sent.size(), 30U);
  EXPECT_EQ(book("b").deposits, book("a").sent);
}

TEST_F(Deliver, NothingLeavesACrashedHandler) {
  transfer(5, "b", "crash the sender");
  run_for(1min);
  EXPECT_EQ(book("a").balance, 0);
  EXPECT_EQ(book("b").deposits, Amounts{});
  transfer(6);
  run_for(1min);
  EXPECT_EQ(book("b").deposits, Amounts{6});
}

TEST_F(Deliver, AReceiverThatCrashesGetsTheMessageAgain) {
  crashes_ = 2;
  transfer(5);
  transfer(6);
  run_for(1min);
  EXPECT_EQ(crashes_, 0);
  EXPECT_EQ(book("b").deposits, (Amounts{5, 6}));
}

TEST_F(Deliver, TheSenderIsToldIfThereIsNoReceiver) {
  transfer(5, "nobody");
  transfer(6, "nobody");
  transfer(7);
  run_for(1min);
  EXPECT_EQ(book("a").balance, -7);
  EXPECT_EQ(book("a").returned, std::vector<std::string>(2, "no actor has this name"));
  EXPECT_EQ(book("b").deposits, Amounts{7});
}

TEST_F(Deliver, TheSenderIsToldAlsoAfterItHasDied) {
  (void)book("a");
  transfer(5, "nobody");
  store_without_answer("a");
  start("a");
  run_for(1min);
  EXPECT_EQ(book("a").balance, 0);
  EXPECT_EQ(book("a").returned, std::vector<std::string>{"no actor has this name"});
}

TEST_F(Deliver, AStoppedReceiverMayHaveTheMessageAlready) {
  transfer(1);
  run_for(1min);
  transfer(5);
  store_without_answer("a");
  names_.bind("b", {});
  start("a");
  run_for(1min);
  EXPECT_EQ(book("a").balance, -6);
  start("b");
  run_for(1min);
  EXPECT_EQ(book("b").deposits, (Amounts{1, 5}));
}

TEST_F(Deliver, AHandlerThatIsToldAndCrashesIsToldAgain) {
  crashes_ = 1;
  transfer(5, "nobody");
  run_for(1min);
  EXPECT_EQ(crashes_, 0);
  EXPECT_EQ(book("a").balance, 0);
  EXPECT_EQ(book("a").returned.size(), 1U);
}

TEST_F(Deliver, ARefusalIsRememberedUntilTheSenderKnowsIt) {
  start_as<Miser>("b");
  (void)book("b");
  transfer(500);
  transfer(5);
  store_without_answer("b");
  start_as<Miser>("b");
  run_for(1min);
  EXPECT_EQ(book("a").balance, -5);
  EXPECT_EQ(book("a").returned, std::vector<std::string>{"too much"});
  EXPECT_EQ(book("b").deposits, Amounts{5});
}

// Else the receiver would forget the refusal before the sender remembers it.
TEST_F(Deliver, TheNextMessageWaitsUntilARefusalIsStored) {
  start_as<Miser>("b");
  (void)book("a");
  (void)book("b");
  transfer(500);
  transfer(5);
  Process& sender = *running_["a"];
  run_until([&] { return sender.store.next_event() != base::time_never; });
  run_until([&] { return sender.store.next_event() == base::time_never; });
  run_until([&] { return sender.store.next_event() != base::time_never; });  // it was told
  transfer(7, "b", "crash the sender");
  for (int i = 0; i < 10; ++i) {  // it restarts, and its store does nothing
    (void)sender.scheduler.run_until_idle(1'000);
    processes_.clock.set(processes_.clock.now() + 100ms);
    sender.system.timers().run_due(processes_.clock.now());
  }
  processes_.run_for(1s, network_, running_["b"]);
  start("a");
  run_for(1min);
  EXPECT_EQ(book("a").balance, -5);
  EXPECT_EQ(book("a").returned, std::vector<std::string>{"too much"});
  EXPECT_EQ(book("b").deposits, Amounts{5});
}

TEST_F(Deliver, AReceiverWithoutStateIsRefused) {
  start_as<Forgetful>("b");
  transfer(5);
  run_for(1min);
  EXPECT_EQ(book("a").balance, 0);
  EXPECT_EQ(book("a").returned,
            std::vector<std::string>{
                "only actors with TROUPE_STATE get messages of deliver() that are not idempotent"});
}

TEST_F(Deliver, WantsAReferenceThatOutlivesTheReceiver) {
  auto asked = find("a").ask(Transfer{5, ActorRef<Account>{last_}}, 1min);
  run_for(1s);
  EXPECT_EQ(asked.get().error().reason,
            "the actor crashed: deliver() needs a reference from find()");
}

TEST_F(Deliver, WithoutAStoreMessagesLiveAsLongAsTheirSender) {
  auto& system = running_["a"]->system;
  const auto from = system.spawn<Account>({}, &crashes_).value();
  const auto to = system.spawn<Account>({}, &crashes_).value();
  crashes_ = 1;
  EXPECT_EQ(from.tell(Transfer{5, to}), base::Outcome::accepted);
  run_for(1min);
  auto asked = to.ask(GetBook{}, 1min);
  run_for(1s);
  EXPECT_EQ(asked.get().value().deposits, Amounts{5});
  system.stop(to);
  EXPECT_EQ(from.tell(Transfer{6, to}), base::Outcome::accepted);
  run_for(1min);
  asked = from.ask(GetBook{}, 1min);
  run_for(1s);
  EXPECT_EQ(asked.get().value().balance, -5);
}

/// Three accounts pay each other, and a stranger that does not exist. Meanwhile their processes
/// freeze, wake and die at random, and the database fails. The amount of a transfer is its id, and
/// decides who pays whom.
class Books {
 public:
  explicit Books(std::uint64_t seed) : processes_(seed), names_(network_->system.core()) {}

  /// Returns what is wrong.
  std::string run(bool ignores_epochs) {
    processes_.database.ignores_epochs = ignores_epochs;
    processes_.database.failing = random_.chance(0.5) ? 0.1 : 0;
    processes_.database.losing_answers = random_.chance(0.5) ? 0.1 : 0;
    for (const char* name : accounts) {
      start(name);
    }
    for (int step = 0; step < 400; ++step) {
      fail_something();
      for (std::uint64_t i = random_.below(3); i > 0; --i) {
        transfer(1 + static_cast<std::int64_t>(random_.below(transfers)));
      }
      run_for(std::chrono::milliseconds{random_.below(random_.chance(0.1) ? 3'000 : 30)});
    }
    crashes_ = 0;
    processes_.database.is_away = false;
    processes_.database.failing = processes_.database.losing_answers = 0;
    for (Holder& holder : holders_) {
      holder.is_frozen = false;
    }
    for (std::int64_t amount = 1; amount <= transfers; ++amount) {
      transfer(amount);
    }
    run_for(30min);
    return check();
  }

 private:
  static constexpr std::array accounts{"a", "b", "c"};
  static constexpr std::int64_t transfers = 60;
  struct Holder {
    std::unique_ptr<Process> process;
    bool is_frozen = false;
  };
  static std::string sender_of(std::int64_t amount) {
    return accounts[static_cast<std::size_t>(amount % 3)];
  }
  static std::string receiver_of(std::int64_t amount) {
    return amount % 10 == 0 ? "nobody" : accounts[static_cast<std::size_t>(amount / 3 % 3)];
  }

  void start(const std::string& name) {
    holders_.push_back({processes_.start()});
    Process& process = *holders_.back().process;
    process.system.set_resolver(&names_);
    names_.bind(name, process.spawn<Account>(name, ++epoch_, &crashes_));
  }
  void transfer(std::int64_t amount) {
    (void)ActorRef<Account>{names_.find(sender_of(amount))}.tell(
        Transfer{amount, ActorRef<Account>{names_.find(receiver_of(amount))}, ""});
  }
  void fail_something() {
    processes_.database.is_away = random_.chance(0.05);
    crashes_ = random_.chance(0.05) ? 1 : 0;
    if (random_.chance(0.05)) {
      start(accounts[random_.below(accounts.size())]);
    }
    Holder& any = holders_[random_.below(holders_.size())];
    any.is_frozen = any.is_frozen != random_.chance(0.1);
    if (random_.chance(0.05)) {  // dies, whoever it holds
      any = std::move(holders_.back());
      holders_.pop_back();
      for (const char* name : accounts) {
        if (!names_.has_holder(name)) {
          start(name);
        }
      }
    }
  }
  void run_for(base::Duration time) {
    std::vector<Process*> awake{network_.get()};
    for (const Holder& holder : holders_) {
      if (!holder.is_frozen) {
        awake.push_back(holder.process.get());
      }
    }
    processes_.run_for(time, awake);
  }
  std::string check() {
    std::map<std::string, Book> books;
    for (const char* name : accounts) {
      auto asked = ActorRef<Account>{names_.find(name)}.ask(GetBook{}, 1min);
      run_for(10s);
      books[name] = asked.get().value();
    }
    std::int64_t sum = 0;
    std::size_t returned = 0;
    std::size_t arrived = 0;
    for (const auto& [name, book] : books) {
      sum += book.balance;
      returned += book.returned.size();
      arrived += book.deposits.size();
      for (const auto& [other, its] : books) {
        Amounts sent = its.sent;
        std::erase_if(
            sent, [&, &name = name](std::int64_t amount) { return receiver_of(amount) != name; });
        Amounts came = book.deposits;
        std::erase_if(
            came, [&, &other = other](std::int64_t amount) { return sender_of(amount) != other; });
        if (sent != came) {
          return other + " sent " + ::testing::PrintToString(sent) + ", and " + name + " got " +
                 ::testing::PrintToString(came);
        }
      }
    }
    return sum == 0 && returned == transfers / 10 && arrived == transfers - returned
               ? ""
               : "the sum is " + std::to_string(sum) + ", " + std::to_string(arrived) +
                     " have arrived and " + std::to_string(returned) + " came back";
  }

  Processes processes_;
  base::Random& random_ = processes_.random;
  std::unique_ptr<Process> network_ = processes_.start();
  SharedNames names_;
  std::vector<Holder> holders_;
  std::uint64_t epoch_ = 0;
  int crashes_ = 0;
};

std::string run_books(std::uint64_t seed, bool ignores_epochs) {
  return Books{seed}.run(ignores_epochs);
}

TEST(DeliverBooks, AddUpWhateverFails) {
  testing::expect_books_to_add_up(run_books);
}

TEST(DeliverBooks, NoticeAStoreThatIgnoresEpochs) {
  testing::expect_books_to_notice_ignored_epochs(run_books);
}

}  // namespace
}  // namespace troupe::actors
