#include "node/migration/actor_drain.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

class ActorDrainTest : public WithCatalog {
 protected:
  /// Forces the move of a slot while a handler of that length runs in it.
  void move_during(std::int64_t ms) {
    ASSERT_EQ(add("job/1"), 1);
    ASSERT_EQ(find("job/1").tell(Add{ms}), base::Outcome::accepted);
    run_for(10ms);
    actor = catalog.actor_of("job/1");
    catalog.begin_move(slot);
    drain.empty_slot(slot, 5s);
  }

  const std::string slot = claims.location_of("job/1").slot;
  base::ActorId actor;
  const SlotKeeper keeper{tasks, claims, catalog};
  LastMail mail{parts, tasks};
  const DrainCourse course;
  ActorDrain drain{parts, tasks, keeper, mail, course};
};

TEST_F(ActorDrainTest, EndsAnActorAsSoonAsItIsQuiet) {
  move_during(1'000);
  run_for(980ms);
  EXPECT_EQ(catalog.actor_of("job/1"), actor);
  run_for(40ms);
  EXPECT_NE(catalog.actor_of("job/1"), actor);
  EXPECT_TRUE(drain.is_empty() && drain.handlers_cut_off().empty());
}

TEST_F(ActorDrainTest, CutsOffAHandlerAtTheDeadline) {
  move_during(60'000);
  run_for(5'100ms);
  EXPECT_NE(catalog.actor_of("job/1"), actor);
  EXPECT_EQ(drain.handlers_cut_off(), (ActorDrain::CutOff{{"job/1", 1}}));
}

}  // namespace
}  // namespace troupe::node::lone
