#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <exception>
#include <functional>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include "cluster-tests/harness/seeds.hpp"
#include "cluster-tests/transactions/round.hpp"
#include "node/testing/cluster.hpp"

namespace troupe::transactions {
namespace {

using namespace std::chrono_literals;
using Lines = std::vector<std::string>;

/// Three simulated nodes with the actors of the model.
struct Simulation {
  explicit Simulation(std::uint64_t seed) : cluster{seed, host_actors} {
    cluster.allow_exception(bug_text);
    cluster.allow_exception("would store changes before its answer");
  }

  Caller caller() {
    const auto find = [this](const std::string& kind, const std::string& key) {
      return cluster.find<Party>(kind, key);
    };
    const auto run_until = [this](const std::function<bool()>& has_ended) {
      if (!cluster.run_until(has_ended, 1min)) {
        throw std::runtime_error{"an ask has not ended by its deadline"};
      }
    };
    return {find, run_until};
  }

  void kill_all() {
    const Lines nodes = cluster.nodes();
    for (const std::string& node : nodes) {
      cluster.kill(node);
    }
    for (const std::string& node : nodes) {
      cluster.start(node);
    }
  }

  /// Only what is stored counts.
  void expect_promises_kept(Round& round) {
    round.settle();
    kill_all();
    cluster.run_for(5s);
    for (const std::string& problem : round.problems()) {
      ADD_FAILURE() << problem;
    }
  }

  testing::Cluster cluster;
};

/// Stops at the first seed that fails, and prints it.
void for_seeds(const std::function<void(Simulation&)>& test) {
  const std::uint64_t offset = harness::from_environment("TROUPE_SEEDS_AFTER", 0);
  for (const std::uint64_t number : harness::seeds(1)) {
    SCOPED_TRACE("TROUPE_SEED=" + std::to_string(offset + number));
    try {
      Simulation simulation{offset + number};
      test(simulation);
    } catch (const std::exception& error) {
      ADD_FAILURE() << error.what();
    }
    if (::testing::Test::HasFailure()) {
      return;
    }
  }
}

TEST(Transactions, RejectExactlyTheUnsafePairs) {
  Simulation simulation{harness::seed(1)};
  Round round{simulation.caller(), "pair", all_pairs(), false};
  round.begin();
  simulation.expect_promises_kept(round);

  std::set<std::string> rejected;
  for (const Round::Entry& entry : round.entries()) {
    if (entry.end.cents != whole) {
      rejected.insert(entry.run.pair());
    }
  }
  std::set<std::string> unsafe;
  for (const std::string shape : {"checkpoint", "reentrant", "stash", "kept_reply_to"}) {
    for (const char* way :
         {"delivery", "reminder", "once_delivery", "once_attempt", "once_reminder"}) {
      unsafe.insert(shape + " by " + way);
    }
  }
  for (const std::string shape : {"stored_reply_to", "coroutine_stored_reply_to"}) {
    for (const char* way : {"ask", "tell", "delivery", "reminder"}) {
      unsafe.insert(shape + " by " + way);
    }
  }
  EXPECT_EQ(rejected, unsafe);
}

TEST(Transactions, AreUndoneByErrors) {
  for_seeds([](Simulation& simulation) {
    const auto runs = all_pairs_with_mishaps(simulation.cluster.random(), 100);
    Round round{simulation.caller(), "error", runs, false};
    round.begin();
    simulation.expect_promises_kept(round);
  });
}

/// The seed chooses the mishaps, the moment of the fault, and its node.
void test_fault(const std::function<void(Simulation&, const Round&, const std::string&)>& fault) {
  for_seeds([&](Simulation& simulation) {
    // So that the tests of one seed differ in more than their fault.
    const std::string name = ::testing::UnitTest::GetInstance()->current_test_info()->name();
    base::Random random{simulation.cluster.random().next() + std::hash<std::string>{}(name)};
    Round round{simulation.caller(), "fault", all_pairs_with_mishaps(random, 30), true};
    round.begin();
    // Half of the faults come near the end of a wait, where the commits are.
    const auto moment =
        random.below(2) == 0 ? random.below(2'500) : (500 * random.below(5)) + random.below(30);
    simulation.cluster.run_for(std::chrono::milliseconds{moment});
    const Lines nodes = simulation.cluster.nodes();
    fault(simulation, round, nodes.at(random.below(nodes.size())));
    simulation.expect_promises_kept(round);
  });
}

TEST(Transactions, OutliveAKillOfAllNodes) {
  test_fault(
      [](Simulation& simulation, const Round&, const std::string&) { simulation.kill_all(); });
}

TEST(Transactions, OutliveAKillOfOneNode) {
  test_fault([](Simulation& simulation, const Round&, const std::string& node) {
    simulation.cluster.kill(node);
    simulation.cluster.start(node);
  });
}

TEST(Transactions, OutliveADrain) {
  test_fault([](Simulation& simulation, const Round&, const std::string& node) {
    simulation.cluster.drain(node);
    simulation.cluster.start(node);
  });
}

TEST(Transactions, OutliveAStopOfTheirActors) {
  test_fault([](Simulation& simulation, const Round& round, const std::string& node) {
    for (const Round::Entry& entry : round.entries()) {
      simulation.cluster.node(node).stop(account_kind(entry.run.shape) + ("/" + entry.key));
    }
  });
}

/// One payment with `once`, whose retention is ten minutes. Its first wait takes 26 hours.
class OldRequest : public ::testing::Test {
 protected:
  void begin(Shape shape) {
    run = {.shape = shape, .way = Way::once_ask};
    account = cluster.find<Party>(account_kind(shape), "old");
    expect_open();
  }

  /// Returns the reply, or the kind of the error.
  std::string pay() {
    std::string answer;
    const auto ask = [&](const auto& payment) {
      const auto result = cluster.ask(account, payment, 10s);
      answer = result.ok() ? std::to_string(result.value()) : result.error().text();
    };
    with_payment(run, ask, 26h);
    return answer.substr(0, answer.find(' '));
  }
  int cents() { return cluster.ask(account, GetReport{}, 1min).value().cents; }

  /// 1,000 answers stay in memory, and the archive takes older ones in batches of 256.
  void add_answers(int count) {
    std::vector<actors::Ask<int>> asks;
    for (int i = 0; i < count; ++i) {
      const Count message{++newer};
      asks.push_back(account.ask(message, 30s));
    }
    for (actors::Ask<int>& ask : asks) {
      ASSERT_TRUE(cluster.run_until([&] { return ask.is_ready(); }, 1min));
      ASSERT_TRUE(ask.get().ok());
    }
  }

  void expect_open() {
    EXPECT_EQ(pay(), "may_have_run") << newer;
    EXPECT_EQ(cents(), 1) << newer;
  }
  void expect_answered() {
    EXPECT_EQ(cents(), whole);
    EXPECT_EQ(pay(), "111");
    simulation.kill_all();
    EXPECT_EQ(pay(), "111");
    EXPECT_EQ(cents(), whole);
  }

  Simulation simulation{harness::seed(1)};
  testing::Cluster& cluster = simulation.cluster;
  transactions::Run run;
  actors::ActorRef<Party> account;
  int newer = 0;
};

TEST_F(OldRequest, WaitsForItsStoredReplyToThroughKillsAndSleep) {
  const base::WallTime answer_time = cluster.wall_now() + 26h;
  begin(Shape::stored_reply_to);
  add_answers(1'010);
  cluster.advance(25h);
  expect_open();
  simulation.kill_all();
  expect_open();
  add_answers(300);
  cluster.advance(20min);
  add_answers(1);
  simulation.kill_all();
  expect_open();

  // A delivery with the same id waits for the same answer.
  const auto sender = cluster.find<Party>("sender", "old");
  cluster.advance(answer_time - 2min - cluster.wall_now());
  ASSERT_TRUE(cluster.ask(sender, Begin{.run = run, .wait = 26h}).ok());
  cluster.advance(1min);
  EXPECT_EQ(cluster.ask(sender, GetReport{}).value().answer, Answer::none);
  cluster.advance(5min);
  EXPECT_EQ(cluster.ask(sender, GetReport{}).value().answer, Answer::done);
  expect_answered();
}

TEST_F(OldRequest, GetsTheAnswerOfAHandlerThatHasStoredAPart) {
  begin(Shape::kept_reply_to);
  add_answers(1'310);
  cluster.advance(25h);
  add_answers(1);
  expect_open();
  cluster.advance(1h);
  expect_answered();
}

/// Its retention begins only when the next actor finds it cut off.
TEST_F(OldRequest, DoesNotRunAgainAfterItWasCutOff) {
  begin(Shape::reentrant);
  add_answers(1'010);
  cluster.advance(25h);
  add_answers(300);
  expect_open();
  simulation.kill_all();
  expect_open();
  add_answers(1);
  cluster.advance(30min);
  simulation.kill_all();
  expect_open();
}

}  // namespace
}  // namespace troupe::transactions
