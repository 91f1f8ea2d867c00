#include "node/hosting/start_order.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

class StartOrderTest : public WithCatalog {
 protected:
  StartOrderTest() {
    for (const char* name : {"solo", "solo/a", "solo/b"}) {
      handed_over.names.push_back({.name = name, .order = 1, .obeyed = 1, .runs = true});
    }
    handed_over.names[0].strategy = registry::TreeStrategy::rest_for_one;
  }

  registry::Tree handed_over;
  int looks = 0;
  StartOrder order{parts, [this] { ++looks; }};
};

TEST_F(StartOrderTest, LetsAnOrdinaryMoveWaitForNobody) {
  order.on_ready();
  order.on_replaced({}, handed_over);
  EXPECT_FALSE(order.resumes(handed_over.names[2]));
  EXPECT_EQ(order.awaited_by(handed_over, handed_over.names[2]), nullptr);
}

TEST_F(StartOrderTest, ResumesTheNamesThatTheNodeHasFoundInTurnAndOnce) {
  order.on_replaced({}, handed_over);
  order.on_ready();
  EXPECT_EQ(order.awaited_by(handed_over, handed_over.names[1]), nullptr);
  EXPECT_EQ(order.awaited_by(handed_over, handed_over.names[2]), &handed_over.names[1]);
  registry::Tree begun = handed_over;
  begun.names[1].epoch = 7;
  order.on_replaced(handed_over, begun);
  EXPECT_EQ(order.awaited_by(begun, begun.names[2]), nullptr);
  order.on_replaced(begun, handed_over);
  EXPECT_FALSE(order.resumes(handed_over.names[1]));
}

TEST_F(StartOrderTest, WaitsOnlyBrieflyForTheStartOfAParent) {
  order.on_replaced({}, handed_over);
  order.on_ready();
  ASSERT_EQ(add("solo"), 1);
  EXPECT_EQ(order.awaited_by(handed_over, handed_over.names[1]), handed_over.find("solo"));
  run_for(StartOrder::parent_wait_max + 10ms);
  EXPECT_EQ(looks, 1);
  EXPECT_EQ(order.awaited_by(handed_over, handed_over.names[1]), nullptr);
}

}  // namespace
}  // namespace troupe::node::lone
