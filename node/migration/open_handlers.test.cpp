#include "node/migration/open_handlers.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

using OpenHandlersTest = WithCatalog;

TEST_F(OpenHandlersTest, LeavesOutIdleActorsAndHandlersThatBeginLater) {
  ASSERT_EQ(add("job/1") + add("job/2"), 2);
  ASSERT_EQ(find("job/1").tell(Add{1'000}), base::Outcome::accepted);
  run_for(10ms);
  const OpenHandlers::Actors busy{{"job/1", catalog.actor_of("job/1")}};
  OpenHandlers::Actors both = busy;
  both["job/2"] = catalog.actor_of("job/2");
  OpenHandlers handlers{tasks, both, true};
  run_for(10ms);
  for (const auto& [name, actor] : both) {
    ASSERT_EQ(find(name).tell(Add{60'000}), base::Outcome::accepted);
  }
  run_for(900ms);
  EXPECT_EQ(handlers.busy_actors(), busy);
  run_for(100ms);
  EXPECT_TRUE(handlers.busy_actors().empty());
}

}  // namespace
}  // namespace troupe::node::lone
