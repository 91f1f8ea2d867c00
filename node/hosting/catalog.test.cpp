#include "node/hosting/catalog.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

using CatalogTest = WithCatalog;

TEST_F(CatalogTest, KeepsTheSlotOfAPatternButFreesASingleName) {
  for (const char* name : {"solo", "job/1"}) {
    ASSERT_EQ(add(name), 1);
    (void)find(name).tell(Quit{});
  }
  run_for(50ms);
  EXPECT_TRUE(catalog.activations().empty());
  EXPECT_EQ(catalog.slots().size(), 1U);
  EXPECT_EQ(claims.record_of("solo"), nullptr);
}

TEST_F(CatalogTest, MessagesFollowAnEndedActorForAsLongAsTheTableHasItsNumber) {
  ASSERT_EQ(add("solo"), 1);
  const base::ActorId actor = catalog.actor_of("solo");
  is_registry_away = true;
  (void)find("solo").tell(Quit{});
  run_for(2 * Router::moved_kept - 1s);
  ASSERT_EQ(cluster.find("solo")->actor, actor);
  EXPECT_EQ(router.moved_name(actor), "solo");
  is_registry_away = false;
  run_for(Router::moved_kept - 1s);
  ASSERT_EQ(cluster.find("solo"), nullptr);
  EXPECT_EQ(router.moved_name(actor), "solo");
  run_for(2 * Router::moved_kept);
  EXPECT_EQ(router.moved_name(actor), "");
}

TEST_F(CatalogTest, HoldsANameUntilItsTreePermitsTheStart) {
  tree.next = Supervision::Permit::later;
  EXPECT_EQ(add("solo"), -1);
  EXPECT_NE(catalog.epoch_of("solo"), 0U);
  tree.next = Supervision::Permit::now;
  catalog.activate("solo");
  EXPECT_EQ(add("solo"), 1);
}

TEST_F(CatalogTest, LocksANameOnceItsActorHasEndedAndStartsNothingMeanwhile) {
  ASSERT_EQ(add("job/1"), 1);
  std::function<void()> unlock;
  const Catalog::LockedWork work = [&](const auto& given) { unlock = given; };
  EXPECT_FALSE(catalog.lock("job/1", work));
  catalog.stop("job/1");
  EXPECT_TRUE(catalog.lock("job/1", work));
  EXPECT_FALSE(unlock);
  (void)find("job/1").tell(Add{});
  run_for(1s);
  ASSERT_TRUE(unlock);
  EXPECT_EQ(starts["job/1"], 1);
  unlock();
  EXPECT_EQ(add("job/1"), 3);
}

TEST_F(CatalogTest, MovesASlotAfterTheWorkOfItsActorsUnlessThatIsCalledOff) {
  const std::string slot = claims.location_of("job/1").slot;
  for (const bool is_called_off : {true, false}) {
    (void)find("job/1").tell(Add{300});
    run_for(100ms);
    const std::uint64_t epoch = catalog.epoch_of(slot);
    catalog.begin_move(slot);
    run_for(100ms);
    if (is_called_off) {
      catalog.cancel_move(slot);
    }
    run_for(300ms);
    EXPECT_EQ(catalog.epoch_of(slot) == epoch, is_called_off);
  }
  EXPECT_EQ(add("job/1"), 3);
}

}  // namespace
}  // namespace troupe::node::lone
