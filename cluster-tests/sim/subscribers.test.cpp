#include <gtest/gtest.h>

#include <map>

#include "base/transit_budget.hpp"
#include "node/testing/cluster.hpp"

// Publishers and subscribers that wait, and subscribers that end and return.

namespace troupe::harness::subscribers {
namespace {

using namespace std::chrono_literals;
using actors::Task;
using base::Outcome;

struct Quote {
  int number = 0;
  std::string load{};
  TROUPE_MESSAGE(Quote, number, load)
};
struct Follow {
  using Reply = Outcome;
  std::string topic;
  TROUPE_MESSAGE(Follow, topic)
};
struct Spread {
  using Reply = int;
  std::string topic;
  int count = 0;
  TROUPE_MESSAGE(Spread, topic, count)
};
struct Deed {
  std::string what{};
  TROUPE_MESSAGE(Deed, what)
};

struct Tally {
  int starts = 0;
  int quotes = 0;
  int gaps = 0;
};
using Tallies = std::map<std::string, Tally>;

class Trader : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Quote, Follow, Spread, Deed, actors::Missed>;
  explicit Trader(Tallies* all) : tally_((*all)[name()]) {}
  void on_start() override {
    ++tally_.starts;
    subscribe<Quote>("quotes");
  }
  Task<Outcome> on(Follow m) {
    const Outcome outcome = co_await subscribe<Quote>(m.topic, 1s);
    (void)publish(m.topic, Quote{});
    co_return outcome;
  }
  Task<int> on(Spread m) {
    Quote quote;
    for (; quote.number < m.count; ++quote.number) {
      const Outcome outcome = co_await publish(m.topic, quote, 5s);
      if (outcome != Outcome::accepted) {
        break;
      }
    }
    co_return quote.number;
  }
  void on(const Quote& /*unused*/) { ++tally_.quotes; }
  void on(const actors::Missed& /*unused*/) {
    ++tally_.gaps;
    if (key() == "touchy") {
      stop();
    }
  }
  void on(const Deed& m) {
    ++deeds_;
    if (m.what == "throw") {
      throw std::runtime_error{"a bad deed"};
    }
    if (m.what == "erase") {
      erase_state();
    } else if (m.what == "leave") {
      unsubscribe("quotes");
    }
  }

 private:
  Tally& tally_;
  int deeds_ = 0;
  TROUPE_STATE(deeds_)
};

class Subscribers : public ::testing::Test {
 protected:
  void host(node::Node& node) {
    node.host<Trader>("trader/*", {.mailbox_messages_max = 100'000, .idle = 1s}, &tallies);
    node.host<Trader>("frail", {.restart = {.restarts_max = 0}}, &tallies);
    node.host<Trader>("desk", {.strategy = actors::Strategy::one_for_all}, &tallies);
    node.host<Trader>("desk/*", {}, &tallies);
  }
  node::Node& n1() { return cluster.node("n1"); }
  /// Returns the number of notices so far.
  int gaps_after(const std::string& name, const std::string& deed = {}) {
    (void)cluster.ask(n1().find<Trader>(name), Deed{deed}, 20s);
    cluster.run_for(4s);
    return tallies[name].gaps;
  }
  std::size_t kept_bytes() {
    std::size_t bytes = 0;
    for (const std::string& node : cluster.nodes()) {
      bytes += cluster.node(node).system().core().kept_topic_bytes();
    }
    return bytes;
  }

  Tallies tallies;
  troupe::testing::Cluster cluster{1, [this](node::Node& node) { host(node); }};
};

TEST_F(Subscribers, GetWhatFollowsAnAwaitedSubscription) {
  for (int i = 0; i < 20; ++i) {
    const std::string name = "trader/" + std::to_string(i);
    EXPECT_EQ(cluster.ask(n1().find<Trader>(name), Follow{name}).value(), Outcome::accepted);
    cluster.run_for(100ms);
    EXPECT_EQ(tallies[name].quotes, 1) << name;
  }
}

TEST_F(Subscribers, LearnThatTheirTopicCannotBeReached) {
  const auto trader = n1().spawn<Trader>({}, &tallies).value();
  cluster.run_for(1s);
  cluster.cut({"n1"});
  int topic = 0;  // some are on its own node
  while (cluster.ask(trader, Follow{std::to_string(topic)}).value() != Outcome::expired) {
    ASSERT_LT(++topic, 20);
  }
  cluster.heal();
  cluster.run_for(10s);
  EXPECT_EQ(cluster.ask(trader, Follow{std::to_string(topic)}).value(), Outcome::accepted);
}

TEST_F(Subscribers, GetAllOfAPublisherThatWaits) {
  ASSERT_EQ(cluster.ask(n1().find<Trader>("trader/1"), Follow{"flood"}).value(), Outcome::accepted);
  for (const std::string& node : cluster.nodes()) {
    const auto source = cluster.node(node).spawn<Trader>({}, &tallies).value();
    EXPECT_EQ(cluster.ask(source, Spread{"flood", 5'000}, 1min).value(), 5'000);
    EXPECT_EQ(cluster.ask(source, Spread{"", 1}).value(), 0);
  }
  cluster.run_for(1s);
  EXPECT_EQ(tallies["trader/1"].quotes, 15'001);
}

TEST_F(Subscribers, HaveNoGapAtTheirFirstStart) {
  for (const char* name : {"trader/1", "frail", "desk", "desk/1"}) {
    n1().start<Trader>(name);
    EXPECT_EQ(gaps_after(name), 0) << name;
  }
}

TEST_F(Subscribers, HaveNoGapAfterASleepOrAnErasure) {
  for (const char* deed : {"leave", "erase", ""}) {
    EXPECT_EQ(gaps_after("trader/1", deed), 0) << deed;
  }
  EXPECT_EQ(tallies["trader/1"].starts, 3);
}

TEST_F(Subscribers, HaveAGapAfterFailingTooOften) {
  cluster.allow_exception("a bad deed");
  n1().start<Trader>("frail");
  EXPECT_EQ(gaps_after("frail", "throw"), 0);
  cluster.run_for(15s);
  EXPECT_EQ(tallies["frail"].gaps, 1);
}

TEST_F(Subscribers, HaveAGapAfterARestartOfTheirGroup) {
  cluster.allow_exception("a bad deed");
  for (const char* name : {"desk", "desk/1", "desk/2"}) {
    n1().start<Trader>(name);
  }
  cluster.run_for(1s);
  EXPECT_EQ(gaps_after("desk/1", "throw"), 1);
  EXPECT_EQ(tallies["desk/2"].gaps, 1);
}

TEST_F(Subscribers, HaveAGapWhereverTheirStateWakes) {
  EXPECT_EQ(gaps_after("trader/1"), 0);
  n1().stop("trader/1");
  cluster.run_for(1s);
  for (const std::string& node : cluster.nodes()) {
    cluster.drain(node);
    cluster.start(node);
    cluster.run_for(3s);
  }
  EXPECT_EQ(gaps_after("trader/1"), 1);
}

TEST_F(Subscribers, ThatStopAtEachGapDoNotStopForEver) {
  EXPECT_EQ(gaps_after("trader/touchy"), 0);
  n1().stop("trader/touchy");
  n1().start<Trader>("trader/touchy");
  cluster.run_for(1min);
  EXPECT_EQ(tallies["trader/touchy"].starts, 3);
}

TEST_F(Subscribers, AreAwaitedByAllTopicsWithinOneBound) {
  for (const std::string& node : cluster.nodes()) {
    cluster.node(node).system().core().budget().set_limit(800'000);
  }
  for (int i = 0; i < 500; ++i) {
    ASSERT_EQ(n1().publish(std::to_string(i / 5), Quote{i, std::string(50'000, 'x')}),
              Outcome::accepted);
    cluster.run_for(2ms);
    ASSERT_LE(kept_bytes(), 3 * (4U << 20U));
  }
  EXPECT_GT(kept_bytes(), 0U);
  cluster.run_for(11s);
  EXPECT_EQ(kept_bytes(), 0U);
}

}  // namespace
}  // namespace troupe::harness::subscribers
