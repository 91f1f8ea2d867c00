// Moves of an actor whose messages take many seconds over its links (G2, G12).

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "cluster-tests/harness/fixture.hpp"

namespace troupe::harness::slow_drains {
namespace {

using namespace std::chrono_literals;

struct Parcel {
  int number = 0;
  std::string body;
  TROUPE_MESSAGE(Parcel, number, body)
};

class Depot : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Parcel>;
  explicit Depot(std::vector<int>& arrived) : arrived_(arrived) {}
  void on(const Parcel& m) { arrived_.push_back(m.number); }

 private:
  std::vector<int>& arrived_;
  TROUPE_STATE()
};

/// n1 sends to an actor on n2, which can move only to n3.
class SlowDrain : public WorldTest, public ::testing::WithParamInterface<const char*> {
 protected:
  static constexpr std::size_t bytes_a_second = 100'000;

  SlowDrain() : WorldTest({.seeds = {"n1", "n2"}, .demo = false, .shares_store = true}) {}

  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      if (node.id().name != "n1") {
        node.host<Depot>("depot", {}, std::ref(arrived));
        node.host<Depot>("depot/*", {}, std::ref(arrived));
      }
    };
    ASSERT_TRUE(world.start_all());
    send(0);
    world.run_for(1s);
    ASSERT_EQ(arrived, accepted);
    world.start("n3");
    world.run_for(1s);
    world.set_bandwidth("n1", "n2", bytes_a_second);
    world.set_bandwidth("n2", "n3", bytes_a_second);
  }

  void send(std::size_t bytes) {
    Parcel parcel{++last_number_, std::string(bytes, '.')};
    if (world.node("n1").find<Depot>(GetParam()).tell(std::move(parcel)) ==
        base::Outcome::accepted) {
      accepted.push_back(last_number_);
    }
  }
  void trickle_for(base::Duration time) {
    for (const base::TimePoint end = world.now() + time; world.now() < end; world.run_for(100ms)) {
      send(0);
    }
  }
  void drain(const std::string& name = "n2") {
    world.node(name).leave([this](const node::control::DrainReply& told) { reply = told; });
    world.leave(name);
  }
  void expect_no_loss() {
    world.run_for(2s);
    EXPECT_FALSE(reply.node.empty()) << "the drain has not ended";
    EXPECT_EQ(reply.lost, 0U) << ::testing::PrintToString(reply.names_left);
    EXPECT_EQ(arrived, accepted);
  }

  std::vector<int> accepted;
  std::vector<int> arrived;
  node::control::DrainReply reply;

 private:
  int last_number_ = 0;
};

TEST_P(SlowDrain, PassesOnLargeMessagesInOrder) {
  send(4 * bytes_a_second);
  send(4 * bytes_a_second);
  drain();
  trickle_for(19s);
  expect_no_loss();
  EXPECT_GT(reply.duration_ms, 15'000U);
}

TEST_P(SlowDrain, PassesOnManySmallMessagesInOrder) {
  for (int i = 0; i < 700; ++i) {
    send(900);
  }
  drain();
  trickle_for(18s);
  expect_no_loss();
}

TEST_P(SlowDrain, OutlastsBrokenConnections) {
  send(5 * bytes_a_second);
  drain();
  for (const char* other : {"n1", "n3", "n3"}) {
    trickle_for(2500ms);
    world.network().break_connection(world.address("n2"), world.address(other));
  }
  trickle_for(10s);
  expect_no_loss();
}

TEST_P(SlowDrain, OfASenderWaitsForItsLastMessages) {
  send(12 * bytes_a_second);
  send(0);
  drain("n1");
  world.run_for(25s);  // the actor may move meanwhile, and its messages behind it
  expect_no_loss();
}

TEST_P(SlowDrain, SendsAFrameThatTakesLongerThanAConnectionMayBeSilent) {
  world.set_bandwidth("n1", "n2", 30'000);
  send(200'000);
  drain("n1");
  world.run_for(15s);
  expect_no_loss();
}

TEST_P(SlowDrain, CountsTheMessagesThatItCannotPassOnInTime) {
  world.set_bandwidth("n1", "n2", 10 * bytes_a_second);
  for (int i = 0; i < 10; ++i) {
    send(3 * bytes_a_second);
  }
  drain();
  trickle_for(22s);
  EXPECT_EQ(reply.duration_ms, 20'000U);
  EXPECT_GT(reply.lost, 0U);
  EXPECT_EQ(reply.lost, accepted.size() - arrived.size());
  EXPECT_EQ(reply.names_left, std::vector<std::string>{"messages on their way to n3"});
  EXPECT_TRUE(std::ranges::is_sorted(arrived));
}

TEST_P(SlowDrain, ReportsASenderWhoseMessagesHaveNotComeInTime) {
  send(25 * bytes_a_second);
  drain();
  world.run_for(21s);
  EXPECT_GT(reply.lost, 0U);
  EXPECT_EQ(std::ranges::count(reply.names_left, "the handover with n1"), 1);
}

TEST_P(SlowDrain, ReportsANextHolderThatDiesWithItsMessages) {
  send(4 * bytes_a_second);
  drain();
  world.run_for(6s);
  world.crash("n3");
  world.run_for(8s);
  EXPECT_EQ(std::ranges::count(reply.names_left, "the handover with n3"), 1);
}

TEST_P(SlowDrain, DoesNotWaitLongForAFrozenNode) {
  world.freeze("n1");
  drain();
  world.run_for(3s);
  expect_no_loss();
  EXPECT_LT(reply.duration_ms, 4'000U);
}

TEST_P(SlowDrain, OfASenderOutlastsACut) {
  world.network().partition(world.address("n1"), world.address("n2"), transport::Direction::both);
  send(0);
  drain("n1");
  world.run_for(10s);
  world.network().heal();
  world.run_for(8s);
  expect_no_loss();
}

TEST_P(SlowDrain, DoesNotWaitLongForADeadNode) {
  world.crash("n1");
  drain();
  world.run_for(1s);
  expect_no_loss();
}

INSTANTIATE_TEST_SUITE_P(Names, SlowDrain, ::testing::Values("depot", "depot/7"));

TEST(SlowRebalancing, KeepsTheOrderForLongerThanADrainMayTake) {
  constexpr int depots = 12;
  std::vector<int> arrived;
  World world{seed(1), {.seeds = {"n1", "n2"}, .demo = false, .shares_store = true}};
  world.prepare = [&](node::Node& node) {
    if (node.id().name != "n1") {
      node.host<Depot>("depot/*", {}, std::ref(arrived));
    }
  };
  ASSERT_TRUE(world.start_all());
  int sent = 0;
  const auto send_to_each = [&](std::size_t bytes) {
    for (int key = 0; key < depots; ++key) {
      const auto depot = world.node("n1").find<Depot>("depot", key);
      EXPECT_EQ(depot.tell(Parcel{sent++, std::string(bytes, '.')}), base::Outcome::accepted);
    }
    world.run_for(1s);
  };
  send_to_each(0);
  world.set_bandwidth("n1", "n2", 100'000);
  send_to_each(400'000);
  world.start("n3");
  for (int second = 0; second < 60; ++second) {
    send_to_each(0);
  }
  EXPECT_FALSE(world.node("n3").core().hosting().list_actors({}).names.empty())
      << "nothing has moved";
  EXPECT_EQ(std::ssize(arrived), sent);
  std::vector<int> counts(depots);
  for (const int number : arrived) {
    ASSERT_EQ(number / depots, counts[static_cast<std::size_t>(number % depots)]++);
  }
}

}  // namespace
}  // namespace troupe::harness::slow_drains
