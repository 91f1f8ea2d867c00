#include "node/migration/successors.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

using SuccessorsTest = WithCatalog;

TEST_F(SuccessorsTest, CountsOnlyOtherNodesThatStay) {
  const Successors successors{parts};
  EXPECT_FALSE(successors.exist_for("job/*"));
  registry::Member other = cluster.self();
  other.id = {"n2", 2};
  other.hosts = {"job/*"};
  hosted.add({cluster.self(), other});
  EXPECT_TRUE(successors.exist_for("job/*"));
  EXPECT_FALSE(successors.exist_for("solo"));
  other.leaving = true;
  hosted.add({cluster.self(), other});
  EXPECT_FALSE(successors.exist_for("job/*"));
}

TEST_F(SuccessorsTest, DoesNotCountTheNodeItselfAfterItHasJoinedAgain) {
  const Successors successors{parts};
  registry::Member again = cluster.self();
  again.id = {self.name, self.incarnation + 1};
  system.set_node(again.id);
  hosted.add({again});
  EXPECT_FALSE(successors.exist_for("job/*"));
}

}  // namespace
}  // namespace troupe::node::lone
