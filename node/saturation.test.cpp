// A node whose threads are all busy with handlers that take time (G21). The tests count the
// handlers that pass other work, so a slow machine changes little.
#include <gtest/gtest.h>

#include <atomic>
#include <latch>

#include "actors/testing/blocking_call.hpp"
#include "node/node.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

/// The reply is the number of slow handlers so far.
struct Toil {
  using Reply = int;
  TROUPE_MESSAGE(Toil)
};
struct ToilBelow {
  using Reply = int;
  TROUPE_MESSAGE(ToilBelow)
};
struct BeginChores {
  TROUPE_MESSAGE(BeginChores)
};
struct Chore {
  static constexpr bool idempotent = true;
  int since = 0;
  TROUPE_MESSAGE(Chore, since)
};

struct Toils {
  static constexpr int actors = 300;
  static constexpr int chores = 5;

  std::atomic<int> count{0};
  std::atomic<bool> is_over{false};
  std::atomic<int> passed_max{0};
  std::latch chores_done{chores};

  void end(const Chore& chore) {
    const int passed = count - chore.since;
    for (int seen = passed_max; seen < passed && !passed_max.compare_exchange_weak(seen, passed);) {
    }
    chores_done.count_down();
  }
};

struct Toiler : actors::Actor {
  using Protocol = actors::Protocol<Toil, ToilBelow, Chore>;
  explicit Toiler(Toils* all) : toils(*all) {}

  int on(const Toil& /*unused*/) {
    testing::blocking_call(toils.is_over ? 0ms : 20ms);
    ++done;
    const int count = ++toils.count;
    toils.count.notify_all();
    return count;
  }
  /// Returns how many others have passed its ask.
  actors::Task<int> on(ToilBelow /*unused*/) {
    const int before = toils.count;
    auto ask = find<Toiler>("toiler", "below-" + key()).ask(Toil{}, 10min);
    const actors::AskResult<int> count = co_await ask;
    co_return count.value() - before;
  }
  void on(const Chore& chore) { toils.end(chore); }

  Toils& toils;
  int done = 0;
  TROUPE_STATE(done)
};

struct ChoreWorker : actors::Actor {
  using Protocol = actors::Protocol<Chore>;
  explicit ChoreWorker(Toils* all) : toils(*all) {}
  void on(const Chore& chore) { toils.end(chore); }
  Toils& toils;
};

struct ChoreKeeper : actors::Actor {
  using Protocol = actors::Protocol<BeginChores, Chore>;
  explicit ChoreKeeper(Toils* all) : toils(*all) {}

  void on_start() override { subscribe<Chore>("chores"); }
  void on(const BeginChores& /*unused*/) {
    const Chore chore{toils.count};
    after(1ms, chore);
    remind(1ms, chore);
    deliver(find<Toiler>("toiler", "idle"), chore);
    deliver(find<ChoreWorker>("chore-workers"), chore);
    EXPECT_EQ(publish("chores", chore), base::Outcome::accepted);
  }
  void on(const Chore& chore) { toils.end(chore); }
  static void on(const actors::Undelivered& /*unused*/) { ADD_FAILURE(); }

  Toils& toils;
  TROUPE_STATE()
};

class SaturatedNode : public ::testing::Test {
 protected:
  /// A round of the queue has twice as many.
  static constexpr int passing_max = Toils::actors / 2;

  void SetUp() override {
    node_.host<Toiler>("toiler/*", {}, &toils_);
    node_.host<ChoreKeeper>("chore-keeper", {}, &toils_);
    node_.host<ChoreWorker>("chore-workers", {.workers = 1}, &toils_);
    ASSERT_TRUE(node_.wait_until_ready(5min).ok());
    node_.start<ChoreKeeper>("chore-keeper");
  }
  void TearDown() override { toils_.is_over = true; }

  actors::ActorRef<Toiler> toiler(int key) { return node_.find<Toiler>("toiler", key); }
  void await_toils(int count) {
    for (int seen = toils_.count; seen < count; seen = toils_.count) {
      toils_.count.wait(seen);
    }
  }
  void flood_with_asks() {
    for (int i = 0; i < 4 * Toils::actors; ++i) {
      toiler(i % Toils::actors)
          .ask(Toil{}, 10min)
          .then([this](const actors::AskResult<int>& reply) { answered_ += reply.ok() ? 1 : 0; });
    }
    await_toils(60);
  }
  void expect_chores_to_go_on() {
    toils_.chores_done.wait();
    EXPECT_LT(toils_.passed_max, passing_max);
    EXPECT_LT(toils_.count, 2 * Toils::actors) << "the chores have waited for the flood's end";
  }

  static Config config_for(const std::string& folder) {
    Config config;
    config.listen = "tcp://127.0.0.1:0";
    config.log_level = base::LogLevel::off;
    config.workers = 2;
    config.store = folder;
    config.lease = 1min;
    return config;
  }

  store::testing::TestFolder folder_;
  Toils toils_;
  std::atomic<int> answered_{0};
  Node node_{config_for(folder_.path())};
};

TEST_F(SaturatedNode, AnAskThatSavesWaitsOnlyOnce) {
  flood_with_asks();
  await_toils(Toils::actors);
  // Each of these actors has further asks, and so is queued when its save is confirmed.
  const int handled = toils_.count;
  EXPECT_GT(answered_, handled - (passing_max / 3));
}

TEST_F(SaturatedNode, TheAskOfAHandlerWaitsOnlyOnce) {
  auto first = toiler(-1).ask(ToilBelow{}, 10min);
  ASSERT_TRUE(first.get().ok());
  flood_with_asks();
  auto second = toiler(-1).ask(ToilBelow{}, 10min);
  EXPECT_LT(second.get().value(), passing_max / 3);
}

TEST_F(SaturatedNode, OtherWorkGoesOnBesideAFloodOfAsks) {
  flood_with_asks();
  ASSERT_EQ(node_.find<ChoreKeeper>("chore-keeper").tell(BeginChores{}), base::Outcome::accepted);
  expect_chores_to_go_on();
}

TEST_F(SaturatedNode, OtherWorkGoesOnBesideAFloodOfTells) {
  for (int i = 0; i < 8 * Toils::actors; ++i) {
    ASSERT_EQ(toiler(i % Toils::actors).tell(Toil{}), base::Outcome::accepted);
  }
  await_toils(60);
  const int before = toils_.count;
  EXPECT_LT(toiler(-1).ask(Toil{}, 10min).get().value() - before, passing_max);
  auto begun = node_.find<ChoreKeeper>("chore-keeper").ask(BeginChores{}, 10min);
  expect_chores_to_go_on();
}

}  // namespace
}  // namespace troupe::node
