#include "node/hosting.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

using HostingTest = WithHosting;

TEST_F(HostingTest, TellsTheStatusOfAName) {
  EXPECT_FALSE(hosting.status("nobody"));
  for (const char* name : {"solo", "job/1"}) {
    const auto status = [&] { return hosting.status(name).value_or(control::NameRow{}); };
    EXPECT_EQ(status().state, "asleep");
    ASSERT_EQ(add(name), 1);
    EXPECT_EQ(status().state, "running");
    EXPECT_EQ(hosting.name_of({status().actor}), name);
  }
}

TEST_F(HostingTest, StartsNoActorWhileItErasesItsState) {
  for (const char* name : {"solo", "job/1"}) {
    ASSERT_EQ(add(name), 1);
    give(Order::stop, name);
    run_for(50ms);
    bool is_erased = false;
    hosting.erase_state(name, [&](const auto& result) {
      is_erased = result.ok();
      EXPECT_FALSE(runs(name));
    });
    EXPECT_EQ(add(name), 1);
    EXPECT_TRUE(is_erased);
  }
}

}  // namespace
}  // namespace troupe::node::lone
