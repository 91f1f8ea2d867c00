#include "node/migration/last_mail.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

using LastMailTest = WithHosting;

TEST_F(LastMailTest, HandlesWhatWaitsForAClaimBeforeTheSlotsGo) {
  is_registry_away = true;
  auto first = find("job/1").ask(Add{100});
  auto second = find("solo").ask(Add{100});
  drain(20s);
  run_for(100ms);
  EXPECT_FALSE(may_leave);
  is_registry_away = false;
  run_for(3s);
  EXPECT_TRUE(may_leave);
  EXPECT_EQ(first.get().value_or(-1), 1);
  EXPECT_EQ(second.get().value_or(-1), 1);
}

TEST_F(LastMailTest, StartsAnActorAgainThatStopsBeforeItsOtherMail) {
  ASSERT_EQ(add("job/1"), 1);
  ASSERT_EQ(find("job/1").tell(Quit{}), base::Outcome::accepted);
  auto behind = find("job/1").ask(Add{});
  drain(20s);
  run_for(1s);
  EXPECT_EQ(behind.get().value_or(-1), 2);
  EXPECT_EQ(starts["job/1"], 2);
}

}  // namespace
}  // namespace troupe::node::lone
