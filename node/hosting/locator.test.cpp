#include "node/hosting/locator.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

using LocatorTest = WithCatalog;

TEST_F(LocatorTest, SaysWhetherAMessageMayStartAName) {
  EXPECT_EQ(locator.check_start("job/Ada Lovelace"), base::Outcome::accepted);
  EXPECT_EQ(locator.check_start("job/"), base::Outcome::no_such_actor);
  tree.next = Supervision::Permit::never;
  EXPECT_EQ(locator.check_start("job/1"), base::Outcome::stopped);
}

TEST_F(LocatorTest, ClaimsAgainUntilANodeHostsTheName) {
  carry_out(cluster.set_hosts({}, clock.now()));
  ASSERT_EQ(find("job/1").tell(Add{}), base::Outcome::accepted);
  run_for(2s);
  EXPECT_TRUE(starts.empty());
  carry_out(cluster.set_hosts({"job/*"}, clock.now()));
  run_for(500ms);
  EXPECT_EQ(starts["job/1"], 1);
}

TEST_F(LocatorTest, TellsAskersWhyNoNodeCouldMakeTheActor) {
  carry_out(cluster.set_hosts({"lacking"}, clock.now()));
  hosted.add({cluster.self()});
  auto asked = find("lacking").ask(Add{});
  run_for(50ms);
  EXPECT_TRUE(asked.get().error().reason.ends_with("n1 does not host 'lacking'"));
}

}  // namespace
}  // namespace troupe::node::lone
