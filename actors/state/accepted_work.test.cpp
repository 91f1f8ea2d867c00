// What an actor with stored state has accepted is done, whatever is full or fails meanwhile.
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/cell/cell_parts.hpp"
#include "actors/durable/outbox.hpp"
#include "actors/state/testing/names.hpp"
#include "actors/state/testing/processes.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using Int = std::int64_t;

struct Coin {
  Int number = 0;
  std::string twist{};
  TROUPE_MESSAGE(Coin, number, twist)
};
using Purse = ActorRef<Protocol<Coin>>;
/// Sends the next `count` numbers. Replies how many were accepted.
struct Give {
  using Reply = Int;
  Purse to;
  Int count = 1;
  std::string twist{};
  TROUPE_MESSAGE(Give, to, count, twist)
};
struct Buy {
  Int id = 0;
  static constexpr auto once = &Buy::id;
  TROUPE_MESSAGE(Buy, id)
};
struct Hire {
  bool throws = false;
  TROUPE_MESSAGE(Hire, throws)
};
struct Totals {
  Int given = 0;
  Int got = 0;
  Int last = 0;
  Int out_of_order = 0;
  std::vector<Int> returned;
  TROUPE_MESSAGE(Totals, given, got, last, out_of_order, returned)
};
struct Look {
  using Reply = Totals;
  TROUPE_MESSAGE(Look)
};

class Trader : public Actor {
 public:
  using Protocol = actors::Protocol<Give, Coin, Buy, Hire, Look>;
  static constexpr bool reentrant = true;

  Int on(const Give& m) {
    for (Int i = 0; i < m.count; ++i, ++totals_.given) {
      const Coin coin{totals_.given + 1, m.twist};
      if (m.twist != "tell") {
        deliver(m.to, coin);
      } else if (m.to.tell(coin) != base::Outcome::accepted) {
        return i;
      }
    }
    return m.count;
  }
  Task<> on(Coin m, ReplyTo<void> reply) {
    if (m.twist == "wait") {
      co_await delay(random().below(20) * 1ms);
    }
    ++totals_.got;
    totals_.out_of_order += std::exchange(totals_.last, m.number) >= m.number ? 1 : 0;
    if (m.twist == "crash") {
      throw std::runtime_error{"a bug"};
    }
    if (m.twist == "refuse odd" && m.number % 2 != 0) {
      EXPECT_EQ(self_as<Trader>().tell(Buy{1}), base::Outcome::accepted);
      if (m.number % 4 == 1) {
        throw Refusal{"odd"};
      }
      reply.refuse("odd");
    }
    reply.send({});
  }
  void on(const Undelivered& m) { totals_.returned.push_back(m.message<Coin>()->number); }
  void on(const Buy&) { ++totals_.got; }
  void on(const Hire& m) {
    start<Trader>("help", 1);
    stop("help/0");
    if (m.throws) {
      throw std::runtime_error{"a bug"};
    }
  }
  Totals on(const Look&) const { return totals_; }

 private:
  Totals totals_;
  TROUPE_STATE(totals_)
};

/// Adds a coin, waits, and refuses it.
class Hesitant : public Actor {
 public:
  using Protocol = actors::Protocol<Coin, Look>;
  Task<> on(Coin m) {
    ++totals_.got;
    if (m.twist == "pass on") {
      deliver(Purse{}, m);
    }
    co_await delay(1s);
    ++totals_.got;
    throw Refusal{"on second thought"};
  }
  void on(const Undelivered&) {}
  Totals on(const Look&) const { return totals_; }

 private:
  Totals totals_;
  TROUPE_STATE(totals_)
};

/// Records an order when the test says so.
struct SlowNames final : Names {
  void give_command(Order order, const std::string& name, std::function<void()> recorded) override {
    given.push_back((order == Order::start ? "start " : "stop ") + name);
    open.push_back(std::move(recorded));
  }
  void record_all() {
    for (const auto& recorded : std::exchange(open, {})) {
      recorded();
    }
  }
  void start_any(const std::string&) override { ADD_FAILURE() << "the start was not stored"; }
  void stop(const std::string&) override { ADD_FAILURE() << "the stop was not stored"; }
  [[nodiscard]] std::vector<Member> members() const override { return {}; }
  AnyRef find_any(const std::string&) override { return {}; }
  base::Outcome publish_any(const std::string&, Envelope&&) override { return {}; }
  void subscribe_any(const std::string&, Subscription) override {}
  [[nodiscard]] std::string key_of(const std::string&) const override { return {}; }

  std::vector<std::string> given;
  std::vector<std::function<void()>> open;
};

class AcceptedWork : public ::testing::Test {
 protected:
  static constexpr Int outbox_max = Deliveries::messages_max;

  AcceptedWork() {
    restart("a");
    restart("b");
  }
  /// Kills the process of the name. Another one takes over.
  void restart(const std::string& name) {
    auto& process = running_[name] = processes_.start();
    process->system.set_resolver(&names_);
    process->system.set_names(&orders_);
    names_.bind(name, actors_[name] = process->spawn<Trader>(name, ++epoch_));
  }
  void run_for(base::Duration time) {
    for (int i = 0; i < 100; ++i) {
      processes_.run_for(time / 100, network_, running_["a"], running_["b"]);
    }
  }
  void run_only(const std::string& name, base::Duration time = 100ms) {
    processes_.run_for(time, network_, running_[name]);
  }
  ActorRef<Trader> find(const std::string& name) { return ActorRef<Trader>{names_.find(name)}; }
  void give(const std::string& from, const std::string& to, Int count,
            const std::string& twist = {}) {
    ASSERT_EQ(find(from).tell(Give{find(to), count, twist}), base::Outcome::accepted);
  }
  Totals totals(const std::string& name) {
    auto asked = find(name).ask(Look{}, 20s);
    run_for(21s);
    return asked.get().value();
  }
  Outbox& outbox(const std::string& name) {
    return actors_[name].sink()->local_cell()->parts().stored->keeper().tables().get<Outbox>();
  }
  void recall() {
    running_["a"]->system.call(actors_["a"], [this] { EXPECT_TRUE(outbox("a").recall("b")); });
  }
  base::StateStore::State take_over_packed(const std::string& name) {
    store::StateTable::Open open{.name = name, .epoch = ++epoch_};
    EXPECT_TRUE(processes_.database.connect()->open({&open, 1}).ok());
    return open.state;
  }
  base::StateStore::State take_over(const std::string& name) {
    base::StateStore::State state = take_over_packed(name);
    EXPECT_TRUE(base::PackedEntries{}.load(state));
    return state;
  }

  std::uint64_t epoch_ = 0;
  SlowNames orders_;
  testing::Processes processes_;
  std::unique_ptr<testing::Process> network_ = processes_.start();
  testing::SharedNames names_{network_->system.core()};
  std::map<std::string, std::unique_ptr<testing::Process>> running_;
  std::map<std::string, ActorRef<Trader>> actors_;
};

TEST_F(AcceptedWork, SeveralDeliveriesTravelAtOnce) {
  give("a", "b", 10);
  run_only("a");
  running_["a"].reset();
  EXPECT_EQ(totals("b").got, 10);
}

TEST_F(AcceptedWork, OneDeliveryNeedsNoRowOfItsOwnAtEitherEnd) {
  give("a", "b", 1);
  run_only("a");
  run_only("b");
  for (const char* name : {"a", "b"}) {
    const base::StateStore::State state = take_over_packed(name);
    EXPECT_TRUE(state.entries.empty()) << name;
    EXPECT_FALSE(state.packed.empty()) << name;
  }
}

TEST_F(AcceptedWork, AReentrantReceiverGetsAWindowInOrder) {
  give("a", "b", 40, "wait");
  run_for(10s);
  EXPECT_EQ(totals("b").got, 40);
  EXPECT_EQ(totals("b").out_of_order, 0);
}

TEST_F(AcceptedWork, EachRefusalOfAWindowIsUndoneAndRemembered) {
  give("a", "b", 8, "refuse odd");
  run_only("a");
  run_only("b");
  restart("a");
  restart("b");
  run_for(1min);
  EXPECT_EQ(totals("a").returned, (std::vector<Int>{1, 3, 5, 7}));
  EXPECT_EQ(totals("b").got, 4);
  give("a", "b", 1);
  run_for(1min);
  EXPECT_EQ(take_over("b").entries.size(), 1U) << "only the sender's last number stays";
  EXPECT_EQ(take_over("a").entries.size(), 0U);
}

TEST_F(AcceptedWork, ARefusalUndoesAWholeCoroutineAlsoIfItHasDelivered) {
  names_.bind("c", running_["b"]->spawn<Hesitant>("c", ++epoch_));
  give("a", "c", 2);
  run_for(10s);
  EXPECT_EQ(totals("a").returned, (std::vector<Int>{1, 2}));
  names_.bind("c", running_["a"]->spawn<Hesitant>("c", ++epoch_));
  EXPECT_EQ(totals("c").got, 0);
  give("a", "c", 1, "pass on");
  run_for(10s);
  EXPECT_EQ(totals("a").returned, (std::vector<Int>{1, 2, 3}));
  EXPECT_EQ(totals("c").got, 0);
}

TEST_F(AcceptedWork, ARefusedAskIsUndoneWithItsTell) {
  auto asked = find("b").ask(Coin{1, "refuse odd"});
  run_for(1s);
  EXPECT_EQ(asked.get().error().kind, AskError::Kind::refusal);
  EXPECT_EQ(totals("b").got, 0);
}

TEST_F(AcceptedWork, AFullOutboxHoldsNewRequestsBack) {
  give("a", "b", outbox_max + 1);
  give("a", "b", 5);
  run_only("a", 30s);
  EXPECT_EQ(outbox("a").size(), outbox_max + 1);
  run_for(1min);
  EXPECT_EQ(totals("b").got, outbox_max + 6);
  EXPECT_EQ(totals("b").out_of_order, 0);
}

TEST_F(AcceptedWork, TwoFullOutboxesDoNotWaitForEachOther) {
  give("a", "b", outbox_max + 3'000);
  give("b", "a", outbox_max + 100);
  run_only("a");
  run_only("b");
  for (const char* name : {"a", "b"}) {
    while (find(name).tell(Look{}) == base::Outcome::accepted) {
    }
  }
  run_for(1min);
  EXPECT_EQ(totals("a").got, outbox_max + 100);
  EXPECT_EQ(totals("b").got, outbox_max + 3'000);
}

TEST_F(AcceptedWork, ADeliveryThatKeepsFailingIsShownAndCanBeRecalled) {
  give("a", "b", 1, "crash");
  give("a", "b", 2);
  run_for(30s);
  WaitingWork work{processes_.clock.wall_now()};
  outbox("a").describe(work);
  const OutboxStatus status = work.deliveries().at(0);
  EXPECT_EQ(status.to, "b");
  EXPECT_EQ(status.count, 3U);
  EXPECT_EQ(status.message, "Coin");
  EXPECT_GE(status.age, 29s);
  EXPECT_NE(status.failure.find("a bug"), std::string::npos) << status.failure;
  recall();
  run_only("a");
  restart("a");
  run_for(1min);
  EXPECT_EQ(totals("a").returned, std::vector<Int>{1});
  EXPECT_EQ(totals("b").got, 2);
}

TEST_F(AcceptedWork, ADeliveryThatWasHandledDoesNotComeBack) {
  give("a", "b", 1);
  run_only("a");
  run_only("b");
  restart("a");
  run_only("a");
  recall();
  restart("b");
  run_for(1min);
  EXPECT_TRUE(totals("a").returned.empty());
  EXPECT_EQ(totals("b").got, 1);
}

TEST_F(AcceptedWork, HeldTellsWaitForRoomUpToABound) {
  give("a", "b", 21'000, "tell");
  run_only("a");
  auto more = find("a").ask(Give{find("b"), 1, "tell"});
  run_only("a");
  EXPECT_EQ(more.get().value(), 0);
  run_for(10s);
  EXPECT_EQ(totals("b").got, 21'000);
  EXPECT_EQ(totals("b").out_of_order, 0);
}

TEST_F(AcceptedWork, HeldTellsLeaveWhenTheirSenderStops) {
  give("a", "b", 10'100, "tell");
  run_only("a");
  running_["a"]->system.stop(actors_["a"]);
  run_only("a");
  running_["a"].reset();
  run_for(10s);
  EXPECT_EQ(totals("b").got, 10'100);
}

TEST_F(AcceptedWork, ATellToAnActorThatHasEndedIsNotAccepted) {
  running_["b"]->system.stop(actors_["b"]);
  run_for(1s);
  auto accepted = find("a").ask(Give{actors_["b"], 1, "tell"});
  run_for(1s);
  EXPECT_EQ(accepted.get().value(), 0);
}

TEST_F(AcceptedWork, AnAnswerIsKeptUntilTheDeadlineOfItsRequest) {
  const auto buy = [this](Int first, Int last, base::Duration timeout) {
    for (Int id = first; id <= last; ++id) {
      find("a").ask(Buy{id}, timeout).then([](const auto& result) { EXPECT_TRUE(result.ok()); });
    }
    return totals("a").got;
  };
  EXPECT_EQ(buy(1, 1'500, 1min), 1'500);
  restart("a");
  EXPECT_EQ(buy(1, 1, 10min), 1'500) << "this repeat has a later deadline";
  EXPECT_EQ(buy(2, 1'500, 10s), 1'500);
  run_for(1min);
  EXPECT_EQ(buy(1'501, 2'600, 1s), 2'600);
  EXPECT_EQ(buy(1, 1, 1s), 2'600);
  EXPECT_EQ(buy(2'601, 2'601, 1s), 2'601);
  // Earlier releases read only these entries.
  const auto entries = take_over("a").entries;
  EXPECT_TRUE(entries.contains("once/1501")) << "the repeat with the later deadline";
  EXPECT_LT(entries.size(), 1'300U);
}

TEST_F(AcceptedWork, AReplyWaitsUntilStartAndStopAreRecorded) {
  bool has_reply = false;
  find("a").ask(Hire{}).then([&](const auto& result) { has_reply = result.ok(); });
  run_for(1s);
  EXPECT_EQ(orders_.given, (std::vector<std::string>{"start help/1", "stop help/0"}));
  EXPECT_FALSE(has_reply);
  orders_.record_all();
  run_for(500ms);
  EXPECT_TRUE(has_reply);
  EXPECT_EQ(take_over("a").entries.size(), 0U);
}

TEST_F(AcceptedWork, AStartThatIsNotRecordedOutlivesTheProcess) {
  auto asked = find("a").ask(Hire{});
  run_for(3s);
  EXPECT_TRUE(asked.get().ok());
  orders_.given.clear();
  restart("a");
  run_for(1s);
  EXPECT_EQ(orders_.given, (std::vector<std::string>{"start help/1", "stop help/0"}));
}

TEST_F(AcceptedWork, AHandlerThatThrowsStartsNothing) {
  auto asked = find("a").ask(Hire{true});
  run_for(3s);
  EXPECT_TRUE(asked.get().error().is_exception());
  EXPECT_TRUE(orders_.given.empty());
}

TEST_F(AcceptedWork, NoHandlerBeginsAfterTheLeaseHasRunOutInATurn) {
  ActorSystem& system = running_["a"]->system;
  run_for(1s);
  system.core().lease().renew(processes_.clock.now() + 1ms);
  bool has_run = false;
  system.call(actors_["a"], [this] { processes_.clock.advance(2ms); });
  system.call(actors_["a"], [&] { has_run = true; });
  ASSERT_EQ(find("a").tell(Buy{1}), base::Outcome::accepted);
  run_for(1s);
  EXPECT_FALSE(has_run);
  EXPECT_EQ(actors_["a"].sink()->local_cell()->queued(), 1U);
  system.core().lease().renew(base::time_never);
  EXPECT_EQ(totals("a").got, 1);
}

}  // namespace
}  // namespace troupe::actors
