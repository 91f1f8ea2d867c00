// An actor whose handler throws for one caller goes on serving the others.

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <stdexcept>
#include <utility>

#include "cluster-tests/harness/fixture.hpp"

namespace troupe::harness::bad_callers {
namespace {

using namespace std::chrono_literals;

struct Quote {
  bool is_bad = false;
  TROUPE_MESSAGE(Quote, is_bad)
};
struct QuoteBadlyLater {
  TROUPE_MESSAGE(QuoteBadlyLater)
};

class Prices : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Quote, QuoteBadlyLater>;
  explicit Prices(int& starts) { ++starts; }
  void on_start() override {
    if (name() == "prices/ticking") {
      after(2s, Quote{true});
    }
  }
  void on(const Quote& m) {
    if (m.is_bad) {
      throw std::runtime_error{"no such item in " + name()};
    }
  }
  actors::Task<> on(QuoteBadlyLater /*quote*/) {
    co_await delay(1ms);
    on(Quote{true});
  }
};

class BadCaller : public WorldTest {
 protected:
  BadCaller() : WorldTest({.seeds = {"n1"}, .demo = false}) {}
  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      node.host<Prices>("prices", {}, std::ref(starts));
      node.host<Prices>("prices/*", {}, std::ref(starts));
      node.host<Prices>("careful", {.restart = {.restarts_max = 4}}, std::ref(starts));
    };
    ASSERT_TRUE(world.start_all());
  }

  /// Of twelve good asks, each behind a burst of bad messages.
  int answered(const std::string& name, base::Duration gap, int burst) {
    const auto prices = world.node("n1").find<Prices>(name);
    int count = 0;
    for (int round = 0; round < 12; ++round) {
      for (int i = 0; i < burst; ++i) {
        if (round % 2 == 0) {
          (void)world.follow(prices.ask(Quote{true}));
        } else {
          EXPECT_EQ(prices.tell(QuoteBadlyLater{}), base::Outcome::accepted);
        }
      }
      world.run_for(5ms);
      // Four failures end an activation, and each activation pauses once.
      count += world.finish(prices.ask(Quote{}, 500ms + burst / 4 * 100ms)).ok() ? 1 : 0;
      world.run_for(gap);
    }
    return count;
  }

  int starts = 0;
};

TEST_F(BadCaller, DelaysNoOtherCallerAtAnySpacing) {
  for (const char* name : {"prices", "prices/tea"}) {
    for (const int burst : {30, 3, 1}) {
      for (const base::Duration gap : {0s, 1s, 3s, 8s}) {
        EXPECT_EQ(answered(name, gap, burst), 12) << name << ' ' << burst << ' ' << gap / 1s;
      }
    }
  }
}

TEST_F(BadCaller, DelaysNoOtherCallerOfAnActorWithAPolicy) {
  EXPECT_EQ(answered("careful", 3s, 1), 12);
}

TEST_F(BadCaller, IsNotTheActorsOwnTimer) {
  world.node("n1").start<Prices>("prices/ticking");
  world.run_for(60s);
  EXPECT_NEAR(starts, 10, 2) << "without a backoff there would be 29";
}

}  // namespace
}  // namespace troupe::harness::bad_callers
