#include "node/migration/handover.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

class HandoverTest : public WithCatalog {
 protected:
  Handover handover{parts, locator};
  bool is_done = false;
};

TEST_F(HandoverTest, DoesNotWaitForAFormerHolderThatIsGone) {
  handover.take({.name = "solo", .former = {"n2", 2}}, [this] { is_done = true; });
  run_for(1ms);
  EXPECT_TRUE(is_done);
}

TEST_F(HandoverTest, ConfirmsOnlyOnceThisNodeKnowsTheNewHolder) {
  ASSERT_EQ(add("solo"), 1);
  handover.on(HoldMessages{{{"solo", catalog.epoch_of("solo") + 1}}}, [this] { is_done = true; });
  run_for(500ms);
  EXPECT_FALSE(is_done);
  catalog.begin_move("solo");
  run_for(20ms);
  EXPECT_TRUE(is_done);
}

}  // namespace
}  // namespace troupe::node::lone
