// Pools with workers on all nodes that host them.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include "cluster-tests/harness/fixture.hpp"

namespace troupe::harness {
namespace {

using actors::AskError;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::uint64_t seeds_default = 20 / sanitizer_share;

/// Takes 20 ms. The reply is the node.
struct Convert {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::int64_t number = 0;
  TROUPE_MESSAGE(Convert, number)
};
/// The same, but must not be done twice.
struct Charge {
  using Reply = std::string;
  std::int64_t number = 0;
  TROUPE_MESSAGE(Charge, number)
};

/// The same as Convert, but takes 20 s.
struct Render {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::int64_t number = 0;
  TROUPE_MESSAGE(Render, number)
};
/// Its worker fails.
struct Spoil {
  static constexpr bool idempotent = true;
  std::int64_t number = 0;
  TROUPE_MESSAGE(Spoil, number)
};

/// How often each number was begun.
using Begun = std::map<std::int64_t, int>;

class Worker : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Convert, Charge, Render, Spoil>;
  explicit Worker(Begun& begun) : begun_(begun) {}
  actors::Task<std::string> on(Convert m) { return work(m.number); }
  actors::Task<std::string> on(Charge m) { return work(m.number); }
  actors::Task<std::string> on(Render m) { return work(m.number, seconds{20}); }
  void on(const Spoil& m) {
    ++begun_[m.number];
    throw std::runtime_error{"it is spoilt"};
  }

 private:
  actors::Task<std::string> work(std::int64_t number, base::Duration time = milliseconds{20}) {
    ++begun_[number];
    co_await delay(time);
    co_return system().node().name;
  }
  Begun& begun_;
};

void host(World& world, Begun& begun) {
  world.prepare = [&begun](node::Node& node) {
    if (node.id().name != "client") {
      node.host<Worker>("jobs", {.workers = 2}, std::ref(begun));
    }
  };
}

class PoolOverNodes : public WorldTest {
 protected:
  PoolOverNodes() : WorldTest({.demo = false}) {}
  void SetUp() override {
    host(world, begun_);
    ASSERT_TRUE(world.start_all()) << world.differences();
    world.start("client");
    (void)convert(0);
    ASSERT_TRUE(world.run_until([this] { return workers() == 6; }, seconds{5}));
  }

  std::string convert(std::int64_t number) {
    return world.finish(world.node("client").find<Worker>("jobs").ask(Convert{number}))
        .value_or("");
  }
  std::string pool_node() {
    const registry::Record* record = world.find("client", "jobs");
    return record != nullptr && record->state == registry::NameState::bound ? record->holder.name
                                                                            : "";
  }
  /// Without the control services, the pool and the crews.
  std::size_t workers() {
    std::size_t actors = 0;
    for (const std::string& name : world.running()) {
      const std::size_t others = name == "client" ? 1 : name == pool_node() ? 3 : 2;
      actors += std::max<std::size_t>(world.node(name).system().actor_count(), others) - others;
    }
    return actors;
  }
  /// Asks for so many at once. How many were done within `time`.
  std::size_t done_within(base::Duration time, int count) {
    std::vector<std::shared_ptr<Asked<std::string>>> asks;
    for (int i = 0; i < count; ++i) {
      asks.push_back(world.follow(
          world.node("client").find<Worker>("jobs").ask(Charge{++last_}, seconds{30})));
    }
    world.run_for(time);
    const auto is_done = [](const auto& each) { return each->result && each->result->ok(); };
    const auto done = static_cast<std::size_t>(std::ranges::count_if(asks, is_done));
    EXPECT_TRUE(world.run_until([&] { return std::ranges::all_of(asks, is_done); }, seconds{30}));
    return done;
  }
  void resize(std::uint32_t workers) {
    EXPECT_EQ(world.node("client").find<actors::Pool>("jobs").tell(actors::Resize{workers}),
              base::Outcome::accepted);
  }

  Begun begun_;
  std::int64_t last_ = 1'000;
};

TEST_F(PoolOverNodes, HasWorkersOnEachNodeThatHostsIt) {
  EXPECT_EQ(done_within(milliseconds{30}, 12), 6U);
  world.start("n4");
  ASSERT_TRUE(world.run_until([this] { return workers() == 8; }, seconds{5}));
  EXPECT_EQ(done_within(milliseconds{30}, 12), 8U);
}

TEST_F(PoolOverNodes, ObeysACordonAndItsEndAtOnce) {
  const auto cordon = [this](const std::string& name, bool is_cordoned) {
    const actors::ActorRef<actors::Protocol<node::control::Cordon>> control{
        world.node(name).control()};
    EXPECT_TRUE(world.finish(control.ask(node::control::Cordon{name, is_cordoned})).ok());
    world.run_for(milliseconds{20});
  };
  for (const char* name : {"n1", "n2", "n3"}) {  // one of them has the pool's actor
    cordon(name, true);
    EXPECT_EQ(done_within(milliseconds{30}, 12), 4U) << name;
    cordon(name, false);
    EXPECT_EQ(done_within(milliseconds{30}, 12), 6U) << name;
  }
}

TEST_F(PoolOverNodes, KeepsItsSizeWhenItsNodeDies) {
  resize(5);
  ASSERT_TRUE(world.run_until([this] { return workers() == 15; }, seconds{5}));
  const std::string holder = pool_node();
  world.crash(holder);
  ASSERT_TRUE(
      world.run_until([&] { return pool_node() != holder && !pool_node().empty(); }, seconds{10}));
  (void)convert(1);
  world.start(holder);
  EXPECT_TRUE(world.run_until([this] { return workers() == 15; }, seconds{10}));
  EXPECT_EQ(done_within(milliseconds{30}, 20), 15U);
}

TEST_F(PoolOverNodes, LosesNothingWhenItsNodesLeave) {
  std::vector<std::shared_ptr<Asked<std::string>>> asks;
  const auto ask = [&] {
    asks.push_back(
        world.follow(world.node("client").find<Worker>("jobs").ask(Charge{++last_}, seconds{30})));
    world.run_for(milliseconds{2});
  };
  for (const bool is_holder : {true, false}) {
    const std::string leaver = is_holder ? pool_node() : pool_node() == "n1" ? "n2" : "n1";
    world.leave(leaver);
    while (world.is_running(leaver)) {
      ask();
    }
    world.start(leaver);
    ASSERT_TRUE(world.run_until([this] { return world.has_converged(); }, seconds{10}));
  }
  ASSERT_TRUE(world.run_until(
      [&] { return std::ranges::all_of(asks, [](const auto& each) { return each->is_over(); }); },
      seconds{30}));
  for (const auto& each : asks) {
    EXPECT_TRUE(each->result->ok()) << each->result->error().text();
  }
  for (const auto& [number, times] : begun_) {
    EXPECT_EQ(times, 1) << number;
  }
}

TEST_F(PoolOverNodes, FinishesLongWorkAlthoughItsNodesLeave) {
  std::vector<std::shared_ptr<Asked<std::string>>> asks;
  for (std::int64_t number = 1; number <= 6; ++number) {
    asks.push_back(
        world.follow(world.node("client").find<Worker>("jobs").ask(Render{number}, seconds{90})));
  }
  world.run_for(seconds{1});
  world.leave(pool_node());
  ASSERT_TRUE(world.run_until(
      [&] { return std::ranges::all_of(asks, [](const auto& each) { return each->is_over(); }); },
      seconds{100}));
  for (const auto& each : asks) {
    EXPECT_TRUE(each->result->ok()) << each->result->error().text();
  }
}

TEST_F(PoolOverNodes, BeginsAMessageThatFailsItsWorkersThreeTimes) {
  const auto pool = world.node("client").find<Worker>("jobs");
  const auto spoilt = world.finish(pool.ask(Spoil{1}, seconds{20}));
  EXPECT_EQ(spoilt.error().kind, AskError::Kind::may_have_run);
  EXPECT_EQ(begun_[1], 3);
}

TEST_F(PoolOverNodes, EndsItsWorkersWhenItIsStopped) {
  world.node("client").stop("jobs");
  EXPECT_TRUE(world.run_until(
      [this] {
        std::size_t actors = 0;
        for (const std::string& name : world.running()) {
          actors += world.node(name).system().actor_count();
        }
        return actors == world.running().size();
      },
      seconds{90}));
}

/// Jobs of a client, while the nodes of the workers and of the pool are killed.
class JobsWithKills {
 public:
  explicit JobsWithKills(std::uint64_t seed) : world_(seed, {.demo = false}) {
    host(world_, begun_);
  }

  void run() {
    ASSERT_TRUE(world_.start_all()) << world_.differences();
    world_.start("n4");
    world_.start("client");
    for (std::int64_t number = 1; number <= jobs; ++number) {
      ask(number);
      if (number % 40 == 0) {
        fail_something();
      }
      world_.run_for(milliseconds{world_.random().below(10)});
    }
    ASSERT_TRUE(world_.run_until([this] { return open_ == 0; }, seconds{120}));
    check();
  }

  int crashes = 0;
  int repeated = 0;

 private:
  static constexpr std::int64_t jobs = 400;
  static bool is_idempotent(std::int64_t number) { return number % 2 == 0; }

  void ask(std::int64_t number) {
    ++open_;
    const auto pool = world_.node("client").find<Worker>("jobs");
    const auto end = [this, number](const actors::AskResult<std::string>& result) {
      --open_;
      const bool may_ask_again =
          !result.ok() && (is_idempotent(number) || result.error().kind == AskError::Kind::not_run);
      if (may_ask_again) {
        ask(number);
      } else {
        (result.ok() ? done_ : unknown_).insert(number);
      }
    };
    if (is_idempotent(number)) {
      pool.ask(Convert{number}, seconds{20}).then(end);
    } else {
      pool.ask(Charge{number}, seconds{20}).then(end);
    }
  }
  void fail_something() {
    const std::string name = "n" + std::to_string(1 + world_.random().below(4));
    if (!world_.is_running(name)) {
      world_.start(name);
    } else if (world_.running().size() == 5) {
      ++crashes;
      world_.crash(name);
    }
  }
  void check() {
    for (std::int64_t number = 1; number <= jobs; ++number) {
      const int times = begun_[number];
      repeated += times > 1 ? 1 : 0;
      EXPECT_TRUE(times <= 1 || is_idempotent(number)) << number << " ran " << times << " times";
      EXPECT_TRUE(times >= 1 || !done_.contains(number)) << number << " was answered, and not run";
      EXPECT_TRUE(done_.contains(number) || unknown_.contains(number)) << number << " was lost";
      EXPECT_TRUE(done_.contains(number) || !is_idempotent(number)) << number << " was not done";
    }
    EXPECT_LT(unknown_.size(), 40U);
    for (const std::string& problem : world_.problems()) {
      ADD_FAILURE() << problem;
    }
  }

  Begun begun_;
  std::set<std::int64_t> done_;
  std::set<std::int64_t> unknown_;  ///< not idempotent, and their worker's node has died
  int open_ = 0;
  World world_;  // its end still ends asks
};

TEST(JobsOverNodes, AreNotLostWhenNodesAreKilled) {
  int crashes = 0;
  int repeated = 0;
  for (const std::uint64_t seed : seeds(seeds_default)) {
    JobsWithKills run{seed};
    run.run();
    crashes += run.crashes;
    repeated += run.repeated;
    if (testing::Test::HasFailure()) {
      FAIL() << "replay: TROUPE_SEED=" << seed;
    }
  }
  std::printf("nodes killed: %d; jobs that ran twice: %d\n", crashes, repeated);
}

}  // namespace
}  // namespace troupe::harness
