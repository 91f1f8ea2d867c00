#include "node/hosting/tree_supervisor.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

using TreeSupervisorTest = WithHosting;

TEST_F(TreeSupervisorTest, BarsAllNamesBelowAStopThatFollowsTheirStartAtOnce) {
  give(Order::start, "solo");
  give(Order::start, "solo/a");
  give(Order::stop, "solo");
  run_for(1s);
  EXPECT_EQ(recorded, 3);
  EXPECT_FALSE(runs("solo") || runs("solo/a"));
  EXPECT_EQ(find("solo/b").tell(Add{}), base::Outcome::stopped);
  give(Order::start, "solo");
  run_for(1s);
  EXPECT_EQ(add("solo/b"), 1);
}

}  // namespace
}  // namespace troupe::node::lone
