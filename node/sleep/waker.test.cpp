#include "node/sleep/waker.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

class WakerTest : public WithHosting {
 protected:
  /// As a late commit of an earlier holder.
  void store_due(const std::string& name, base::WallTime due) {
    states.store().open(name, 1, [this, name, due](const auto&) {
      states.store().save(name, 1, {.version = 1, .fields = {std::byte{0x80}}, .due = due},
                          [](const auto& saved) { EXPECT_TRUE(saved.ok()); });
    });
  }
};

TEST_F(WakerTest, StartsMoreThanAPageAlsoInSlotsWithoutAHolder) {
  store_due("solo", base::StateStore::due_at_once);
  store_due("job/never", base::StateStore::never_due);
  for (std::size_t i = 0; i < 3 * Waker::page_size; ++i) {
    store_due("job/" + std::to_string(i), base::StateStore::due_at_once);
  }
  for (base::Duration passed{0}; passed < Waker::interval + 1s; passed += 10ms) {
    const std::size_t before = starts.size();
    run_for(10ms);
    ASSERT_LE(starts.size() - before, Waker::page_size);
  }
  EXPECT_EQ(starts.size(), 3 * Waker::page_size + 1);
}

TEST_F(WakerTest, IsInTimeForRemindersWhileItSkipsSendersThatAreAwake) {
  for (int i = 0; i < 1'500; ++i) {
    store_due("job/" + std::to_string(i), base::StateStore::due_at_once);
  }
  run_for(3 * Waker::interval);
  store_due("job/reminded", clock.wall_now() + 6s);
  store_due("job/late commit", base::StateStore::due_at_once);
  run_for(6'100ms);
  EXPECT_TRUE(runs("job/reminded"));
  run_for(15s);
  EXPECT_TRUE(runs("job/late commit"));
}

TEST_F(WakerTest, StartsAnActorWhenItsTimeHasCome) {
  store_due("job/1", clock.wall_now() + 17s);
  run_for(16'990ms);
  EXPECT_TRUE(starts.empty());
  run_for(100ms);
  EXPECT_TRUE(runs("job/1"));
}

TEST_F(WakerTest, AsksAgainWhileTheStoreIsAway) {
  run_for(1s);
  store_due("job/1", base::StateStore::due_at_once);
  run_for(1s);
  database.is_away = true;
  run_for(9s);
  database.is_away = false;
  run_for(2s);
  EXPECT_TRUE(runs("job/1"));
}

}  // namespace
}  // namespace troupe::node::lone
