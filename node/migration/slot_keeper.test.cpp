#include "node/migration/slot_keeper.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

class SlotKeeperTest : public WithCatalog {
 protected:
  /// Orders the slot to close while a handler of that length runs in it.
  void close_during(std::int64_t ms, std::uint64_t epochs_ago = 0) {
    ASSERT_EQ(add("job/1"), 1);
    ASSERT_EQ(find("job/1").tell(Add{ms}), base::Outcome::accepted);
    run_for(10ms);
    slot = claims.location_of("job/1").slot;
    keeper.start({.may_keep = [](const auto& /*unused*/) { return true; },
                  .long_time = 1s,
                  .end = clock.now() + 5s});
    keeper.close({slot, catalog.epoch_of(slot) - epochs_ago, {}, "a test"});
  }

  SlotKeeper keeper{tasks, claims, catalog};
  std::string slot;
};

TEST_F(SlotKeeperTest, KeepsASlotOpenForItsEarlierHandlersOnly) {
  close_during(2'000);
  run_for(1s);
  EXPECT_NE(catalog.epoch_of(slot), 0U);
  EXPECT_EQ(keeper.names_to_hold(), std::vector<std::string>{"job/1"});
  ASSERT_EQ(find("job/1").tell(Add{60'000}), base::Outcome::accepted);
  run_for(1'100ms);
  EXPECT_FALSE(keeper.keeps_any());
}

TEST_F(SlotKeeperTest, ClosesTheSlotAtItsEndDespiteAHandler) {
  close_during(60'000);
  run_for(4'900ms);
  EXPECT_TRUE(keeper.keeps(slot));
  run_for(200ms);
  EXPECT_FALSE(keeper.keeps(slot));
  EXPECT_FALSE(catalog.actor_of("job/1"));
}

TEST_F(SlotKeeperTest, KeepsNothingForAnOrderOfAnotherEpoch) {
  close_during(2'000, 1);
  EXPECT_FALSE(keeper.keeps_any());
}

}  // namespace
}  // namespace troupe::node::lone
