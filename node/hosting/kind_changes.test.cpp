#include "node/hosting/kind_changes.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

class KindChangesTest : public WithHosting {
 protected:
  void set_canary(registry::MemberState state) {
    registry::Member canary = cluster.self();
    canary.id = {"canary", 2};
    canary.hosts = {"job/vip/*"};
    canary.state = state;
    hosting.on_members({cluster.self(), canary});
    run_for(100ms);
  }
};

TEST_F(KindChangesTest, EndAnActorThatANarrowerKindTakesAndResumeItAfterThatKind) {
  give(Order::start, "job/vip/1");
  ASSERT_EQ(add("job/vip/1"), 1);
  ASSERT_EQ(add("job/2"), 1);
  set_canary(registry::MemberState::up);
  EXPECT_FALSE(runs("job/vip/1"));
  EXPECT_TRUE(runs("job/2"));
  set_canary(registry::MemberState::left);
  run_for(KindChanges::absence_max - 1s);
  EXPECT_FALSE(runs("job/vip/1"));
  run_for(3s);
  EXPECT_TRUE(runs("job/vip/1"));
  set_canary(registry::MemberState::left);
  EXPECT_EQ(add("job/vip/1"), 2);
}

}  // namespace
}  // namespace troupe::node::lone
