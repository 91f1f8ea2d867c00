#include "node/migration/drainer.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

using DrainerTest = WithHosting;

TEST_F(DrainerTest, EndsAReentrantActorThatAlwaysHasOpenHandlers) {
  std::vector<actors::Ask<std::int64_t>> begun;
  for (int i = 0; i < 5; ++i) {
    begun.push_back(find("job/1").ask(Add{1'000}));
    run_for(100ms);
  }
  drain(20s);
  for (int i = 0; i < 11; ++i) {
    (void)find("job/1").tell(Add{1'000});
    run_for(100ms);
  }
  EXPECT_TRUE(may_leave);
  EXPECT_EQ(begun.back().get().value_or(-1), 5);
  EXPECT_EQ(names.parked(), 11U);
  EXPECT_TRUE(hosting.drainer().cut_off().empty());
  EXPECT_TRUE(hosting.catalog().not_resumed().empty());
}

TEST_F(DrainerTest, CountsEachHandlerThatItCutsOff) {
  for (const std::int64_t ms : {500, 5'000, 5'000}) {
    (void)find("solo").tell(Add{ms});
  }
  run_for(100ms);
  drain(1s);
  run_for(2s);
  EXPECT_EQ(hosting.drainer().cut_off().at("solo"), 2U);
  EXPECT_TRUE(hosting.catalog().not_resumed().empty());
  EXPECT_EQ(system.recent_dead_letters().size(), 2U);
  EXPECT_TRUE(system.ledger().is_balanced());
}

}  // namespace
}  // namespace troupe::node::lone
