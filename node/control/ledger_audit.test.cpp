#include "node/control/ledger_audit.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "actors/system/system_core.hpp"
#include "actors/testing/test_actors.hpp"
#include "node/control/control_actor.hpp"
#include "node/node.hpp"

namespace troupe::node {
namespace {

/// Each reading misses so many messages, while `traffic` more are sent and handled.
bool is_lasting(const std::vector<std::int64_t>& missing, std::uint64_t traffic) {
  LedgerAudit audit;
  for (const std::int64_t count : missing) {
    const auto sent = static_cast<std::uint64_t>(1'000 + count);
    audit.add({.before = {.sent = sent, .delivered = 990},
               .queued = 10,
               .after = {.sent = sent + traffic, .delivered = 990 + traffic}});
  }
  return audit.has_lasting_difference();
}

TEST(LedgerAudit, ReportsOnlyADifferenceThatLasts) {
  struct Case {
    std::vector<std::int64_t> missing;
    std::uint64_t traffic;
    bool is_lasting;
  };
  for (const Case& one : std::vector<Case>{{{1, 1, 1, 1}, 0, true},
                                           {{-1, -1, -1, -1}, 0, true},
                                           {{1, 2, 1, 1, 3, 1}, 0, true},
                                           {{500, 502, 501, 500}, 50, true},
                                           {{1, 1, 1}, 0, false},
                                           {{1, 1, 1, 1, 0}, 0, false},
                                           {{1, -1, 1, -1}, 0, false},
                                           {{3, 5, 2, 4, 3, 3, 6, 3}, 0, false},
                                           {{3, 3, 3, 3}, 50, false}}) {
    EXPECT_EQ(is_lasting(one.missing, one.traffic), one.is_lasting)
        << ::testing::PrintToString(one.missing) << " with a traffic of " << one.traffic;
  }
}

TEST(LedgerAudit, TakesAMessageInHandForOneThatRunsOrHasJustEnded) {
  for (const std::uint64_t delivered : {6U, 7U}) {
    const actors::LedgerSnapshot counts{.sent = 7, .delivered = delivered};
    LedgerAudit audit;
    audit.add({.before = counts, .in_hand = 1, .after = counts});
    EXPECT_TRUE(audit.has_proof()) << delivered;
  }
}

/// A real node with two workers, alone.
class LedgerOfANode : public ::testing::Test {
 protected:
  static Config config() {
    Config config;
    config.name = "n1";
    config.listen = "tcp://127.0.0.1:0";
    config.workers = 2;
    config.log_level = base::LogLevel::off;
    return config;
  }
  control::LedgerRow row() {
    const control::Ledger request{.cluster_wide = false};
    return control_.ask(request, std::chrono::seconds{100}).get().value().nodes.at(0);
  }

  testing::Latches latches_;  // they outlive the handler that waits for them
  Node node_{config()};
  actors::ActorRef<ControlActor> control_{node_.control()};
};

TEST_F(LedgerOfANode, FindsOneLostMessageBesideAHandlerWhoseMessageIsInNoMailbox) {
  actors::SpawnOptions options{.name = "blocking"};
  options.mailbox_by_priority = true;
  const auto blocking = node_.spawn<testing::Blocking>(options, &latches_).value();
  ASSERT_EQ(blocking.tell(testing::Block{}), base::Outcome::accepted);
  latches_.has_begun.wait();
  EXPECT_TRUE(row().balanced);
  node_.system().core().count_sent();
  EXPECT_FALSE(row().balanced);
  node_.system().core().uncount_sent();
  latches_.may_end.count_down();
}

TEST_F(LedgerOfANode, RaisesNoAlarmInAFloodButFindsALargeLossThere) {
  const auto counter = node_.spawn<testing::Counter>({.name = "counter"}).value();
  const std::jthread flood{[&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      (void)counter.ask(testing::Get{}, std::chrono::seconds{100}).get();
    }
  }};
  for (int reading = 0; reading < 20; ++reading) {
    const control::LedgerRow counts = row();
    EXPECT_TRUE(counts.balanced);
    EXPECT_EQ(counts.sent, counts.delivered + counts.in_flight);
  }
  constexpr std::uint32_t lost = 100'000;
  node_.system().core().count_sent(lost);
  EXPECT_FALSE(row().balanced);
  for (std::uint32_t message = 0; message < lost; ++message) {
    node_.system().core().uncount_sent();
  }
}

}  // namespace
}  // namespace troupe::node
