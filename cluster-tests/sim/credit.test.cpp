#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "actors/cell/actor_cell.hpp"
#include "cluster-tests/harness/fixture.hpp"

// Messages to slow actors on another node.

namespace troupe::harness {
namespace {

using actors::ActorRef;
using base::Outcome;
using std::chrono::milliseconds;
using std::chrono::seconds;

struct Item {
  std::int64_t number = 0;
  TROUPE_MESSAGE(Item, number)
};
/// Keeps the receiver from its mailbox.
struct Pause {
  std::int64_t milliseconds = 0;
  TROUPE_MESSAGE(Pause, milliseconds)
};
struct Parcel {
  using Reply = std::int64_t;
  std::string text;
  TROUPE_MESSAGE(Parcel, text)
};
struct Received {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(Received)
};

class Receiver : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Item, Pause, Parcel, Received>;
  void on(const Item& m) { EXPECT_EQ(m.number, received_++); }
  actors::Task<> on(Pause m) { co_await delay(milliseconds{m.milliseconds}); }
  std::int64_t on(const Parcel& m) { return static_cast<std::int64_t>(m.text.size()); }
  std::int64_t on(const Received&) { return received_; }

 private:
  std::int64_t received_ = 0;
};

struct Produce {
  using Reply = std::int64_t;  ///< how many were accepted
  std::int64_t items = 0;
  TROUPE_MESSAGE(Produce, items)
};

class Producer : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Produce>;
  explicit Producer(const ActorRef<Receiver>& to) : to_(to) {}
  actors::Task<std::int64_t> on(Produce m) {
    std::int64_t next = 0;
    for (; next < m.items; ++next) {
      const Outcome outcome = co_await to_.tell_when_room<Item>(next);
      if (outcome != Outcome::accepted) {
        EXPECT_EQ(outcome, Outcome::expired);
        break;
      }
    }
    co_return next;
  }

 private:
  ActorRef<Receiver> to_;
};

class FarProducerTest : public WorldTest {
 protected:
  FarProducerTest()
      : WorldTest({.network = {.delay_min = milliseconds{10}, .delay_max = milliseconds{10}}}) {}
};

TEST_F(FarProducerTest, TellWhenRoomCarriesHundredsOfMessagesInARoundTrip) {
  ASSERT_TRUE(world.start_all()) << world.differences();
  const ActorRef<Receiver> to{remote("n1", "n2", spawn<Receiver>("n2"))};
  const auto producer = world.node("n1").system().spawn<Producer>({}, to).value();
  constexpr std::int64_t items = 20'000;
  const base::TimePoint began = world.now();
  EXPECT_EQ(world.finish(producer.ask(Produce{items}, seconds{10})).value(), items);
  EXPECT_GE(items / ((world.now() - began) / milliseconds{20} + 1), 500);
  world.run_for(seconds{1});
  EXPECT_EQ(world.finish(to.ask(Received{})).value(), items);
}

class CreditTest : public WorldTest {
 protected:
  void SetUp() override { ASSERT_TRUE(world.start_all()) << world.differences(); }
  /// A receiver on n2, for senders on n1.
  ActorRef<Receiver> receiver(std::uint32_t messages_max = 10'000) {
    here_ = spawn<Receiver>("n2", {.mailbox_messages_max = messages_max});
    return ActorRef<Receiver>{remote("n1", "n2", here_)};
  }
  [[nodiscard]] std::uint32_t queued() const { return here_.sink()->local_cell()->queued(); }
  /// Sends as many as are accepted. Returns the number of the next item.
  static std::int64_t flood(const ActorRef<Receiver>& to, std::int64_t next, std::int64_t end) {
    while (next < end && to.tell(Item{next}) == Outcome::accepted) {
      ++next;
    }
    return next;
  }
  std::uint64_t dead_letters() { return world.dead_letters_of(world.node("n2").id()); }

 private:
  ActorRef<Receiver> here_;
};

TEST_F(CreditTest, LosesNoAcceptedMessage) {
  const std::pair<std::uint32_t, std::int64_t> mailboxes[] = {
      {1, 2'000}, {100, 20'000}, {10'000, 50'000}};
  for (const auto& [messages_max, count] : mailboxes) {
    const auto to = receiver(messages_max);
    const std::uint64_t dead = dead_letters();
    std::int64_t next = 0;
    while (next < count) {
      if (world.random().chance(0.01)) {
        (void)to.tell(Pause{static_cast<std::int64_t>(world.random().below(50))});
      }
      next = flood(to, next, count);
      EXPECT_LE(queued(), messages_max + base::first_credit);
      world.run_for(milliseconds{1});
    }
    world.run_for(seconds{2});
    EXPECT_EQ(world.finish(to.ask(Received{})).value(), next);
    EXPECT_EQ(dead_letters(), dead);
  }
}

TEST_F(CreditTest, TellWhenRoomWaitsForASlowReceiverAndLosesNothing) {
  for (const std::int64_t pause_ms : {1'000, 8'000}) {  // the second is longer than its timeout
    const auto to = receiver(10);
    ASSERT_EQ(to.tell(Pause{pause_ms}), Outcome::accepted);
    const auto producer = world.node("n1").system().spawn<Producer>({}, to).value();
    const auto produced = world.follow(producer.ask(Produce{2'000}, seconds{30}));
    world.run_for(milliseconds{500});
    EXPECT_FALSE(produced->is_over());
    EXPECT_LE(queued(), 10 + base::first_credit);
    world.run_for(seconds{10});
    const std::int64_t received = world.finish(to.ask(Received{})).value();
    EXPECT_EQ(produced->result.value_or(actors::AskResult<std::int64_t>{-1}).value(), received);
    EXPECT_EQ(received == 2'000, pause_ms == 1'000);
  }
}

TEST_F(CreditTest, TakesLargeMessagesWithoutAPause) {
  const auto to = receiver();
  const Parcel parcel{std::string(std::size_t{1} << 20U, 'x')};
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(to.tell(parcel), Outcome::accepted) << i;
  }
  world.run_for(milliseconds{100});
  std::vector<std::shared_ptr<Asked<std::int64_t>>> asked;
  for (int i = 0; i < 10; ++i) {
    asked.push_back(world.follow(to.ask(parcel, seconds{10})));
  }
  world.run_for(seconds{1});
  for (const auto& one : asked) {
    ASSERT_TRUE(one->is_over());
    EXPECT_TRUE(one->result->ok()) << one->result->error().text();
  }
}

TEST_F(CreditTest, StopsOnlyTheSendersToAStuckActor) {
  const auto stuck = receiver(100);
  const auto fast = receiver(100);
  EXPECT_EQ(stuck.tell(Pause{60'000}), Outcome::accepted);
  std::int64_t to_stuck = 0;
  std::int64_t to_fast = 0;
  for (int i = 0; i < 1'000; ++i) {
    to_stuck = flood(stuck, to_stuck, 1'000'000);
    to_fast = flood(fast, to_fast, to_fast + 10);
    world.run_for(milliseconds{1});
  }
  EXPECT_EQ(to_fast, 10'000);
  EXPECT_LE(to_stuck, 100 + std::int64_t{base::first_credit});
  EXPECT_EQ(world.finish(fast.ask(Received{})).value(), to_fast);
  world.run_for(seconds{60});
  EXPECT_EQ(world.finish(stuck.ask(Received{})).value(), to_stuck);
  EXPECT_EQ(dead_letters(), 0U);
}

TEST_F(CreditTest, LetsWaitingSendersInWhenThereIsRoom) {
  const auto slow =
      ActorRef<Moody>{remote("n1", "n2", spawn<Moody>("n2", {.mailbox_messages_max = 10}))};
  EXPECT_EQ(slow.tell(Slow{1'000}), Outcome::accepted);
  while (slow.tell(Fine{}) == Outcome::accepted) {
  }
  world.run_for(milliseconds{10});
  const auto sender = spawn<Agent>("n1");
  const auto sent = world.follow(sender.ask(SendAll{slow, 100, 5'000}, seconds{30}));
  world.run_for(milliseconds{900});
  EXPECT_FALSE(sent->is_over());
  world.run_for(milliseconds{500});
  ASSERT_TRUE(sent->result);
  EXPECT_EQ(sent->result->value(), std::vector<std::string>(100, "accepted"));
  EXPECT_EQ(dead_letters(), 0U) << "attempts are no lost messages";
}

TEST_F(CreditTest, WakesSendersToAStartedName) {
  ASSERT_TRUE(world.start_actor("n1", "moody", {.name = "mood", .placement = "n2"}).ok());
  world.run_for(seconds{1});
  const auto mood = world.node("n1").find<Moody>("mood");
  while (mood.tell(Fine{}) == Outcome::accepted) {
  }
  const auto sent = world.follow(spawn<Agent>("n1").ask(SendAll{mood, 10, 5'000}, seconds{30}));
  world.run_for(milliseconds{500});
  ASSERT_TRUE(sent->result);
  EXPECT_EQ(sent->result->value(), std::vector<std::string>(10, "accepted"));
}

TEST_F(CreditTest, IsNotNeededToAskAnIdleActor) {
  const auto to = receiver();
  const std::int64_t next = flood(to, 0, 1'000'000);
  EXPECT_EQ(to.tell(Item{next}), Outcome::mailbox_full);
  EXPECT_EQ(world.finish(to.ask(Received{})).value(), next);
}

TEST_F(CreditTest, FreesThePlacesOfALostNode) {
  const auto to = receiver(100);
  EXPECT_GT(flood(to, 0, 600), 100);
  world.run_for(milliseconds{100});
  const ActorRef<Receiver> here{
      actors::AnyRef{*world.node("n2").system().core().sink_of(to.id()), to.id()}};
  world.crash("n1");
  world.run_for(seconds{10});
  EXPECT_EQ(here.tell(Pause{1'000}), Outcome::accepted);
  world.run_for(milliseconds{10});
  EXPECT_EQ(flood(here, 600, 1'000), 700);
  world.run_for(seconds{2});
}

}  // namespace
}  // namespace troupe::harness
