// What needs real threads. The rest is in cluster-tests/sim.
#include <gtest/gtest.h>

#include <algorithm>
#include <latch>

#include "actors/testing/test_actors.hpp"
#include "node/control/control_actor.hpp"
#include "node/node.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

struct BlockedStalls {
  static constexpr int count = 8;
  std::latch have_begun{count};
  std::latch may_end{1};
};

struct BlockedStall : actors::Actor {
  using Protocol = actors::Protocol<testing::Block>;
  explicit BlockedStall(BlockedStalls* all) : stalls(*all) {}
  void on(const testing::Block& /*unused*/) const {
    stalls.have_begun.count_down();
    stalls.may_end.wait();
  }
  BlockedStalls& stalls;
  TROUPE_STATE()
};

TEST(Rebalancer, AnswersAnOperatorAlthoughHandlersBlock) {
  const store::testing::TestFolder folder;
  BlockedStalls stalls;
  Config config;
  config.name = "n1";
  config.listen = "tcp://127.0.0.1:0";
  config.store = folder.path();
  config.workers = BlockedStalls::count + 2;
  config.log_level = base::LogLevel::off;
  Node first{config};
  first.host<BlockedStall>("stall/*", {}, &stalls);
  ASSERT_TRUE(first.wait_until_ready(5min).ok());
  for (int key = 0; key < BlockedStalls::count; ++key) {
    ASSERT_EQ(first.find<BlockedStall>("stall", key).tell(testing::Block{}),
              base::Outcome::accepted);
  }
  stalls.have_begun.wait();
  config.name = "n2";
  config.seeds = {first.address()};
  Node second{config};
  second.host<BlockedStall>("stall/*", {}, &stalls);
  EXPECT_TRUE(second.wait_until_ready(5min).ok());
  EXPECT_TRUE(first.wait_for_nodes(2, 5min));

  const actors::ActorRef<ControlActor> control{first.control()};
  const control::Rebalance order{.is_dry_run = true, .here = true, .moves_pinned = true};
  const auto plan = control.ask(order, 1min).get();
  stalls.may_end.count_down();
  ASSERT_TRUE(plan.ok()) << plan.error().text();
  const auto row = std::ranges::find(plan->moves, "stall/*", &control::MoveRow::names);
  ASSERT_NE(row, plan->moves.end());
  EXPECT_GT(row->stay, 0U);
  EXPECT_EQ(row->actors, 0U);
  EXPECT_NE(row->why.find("does not answer"), std::string::npos) << row->why;
}

}  // namespace
}  // namespace troupe::node
