#include "node/loop/cluster_tasks.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

class ClusterTasksTest : public WithCatalog {
 protected:
  Task<> await(Signal signal, base::Duration time) {
    ends.push_back(co_await signal.wait(clock.now() + time));
  }
  Task<> ask_for_id(base::ActorId actor) {
    const auto id = co_await tasks.in_turn(actor, std::mem_fn(&actors::Activation::id));
    ends.push_back(id == actor);
  }
  Task<> cancel_and_wait() {
    co_await tasks.delay(1ms);
    tasks.cancel_all();
    co_await tasks.delay(10ms);
    ends.push_back(true);
  }

  std::vector<bool> ends;
};

TEST_F(ClusterTasksTest, RaisesASignalWithTheLastCopyOfItsToken) {
  const Signal signal{tasks};
  std::vector tokens(2, signal.token());
  tasks.spawn(await(signal, 1s));
  tokens.pop_back();
  run_for(10ms);
  EXPECT_TRUE(ends.empty());
  tokens.clear();
  run_for(2s);
  EXPECT_EQ(ends, std::vector{true});
}

TEST_F(ClusterTasksTest, EndsAWaitAtItsDeadlineAndRemembersALaterRaise) {
  const Signal signal{tasks};
  tasks.spawn(await(signal, 10ms));
  run_for(20ms);
  signal.raise();
  tasks.spawn(await(signal, 10ms));
  EXPECT_EQ(ends, (std::vector{false, true}));
}

TEST_F(ClusterTasksTest, GetsNoResultFromAnActorThatHasEnded) {
  ASSERT_EQ(add("job/1"), 1);
  const base::ActorId actor = catalog.actor_of("job/1");
  tasks.spawn(ask_for_id(actor));
  ASSERT_EQ(find("job/1").tell(Quit{}), base::Outcome::accepted);
  run_for(100ms);
  tasks.spawn(ask_for_id(actor));
  run_for(10ms);
  EXPECT_EQ(ends, (std::vector{true, false}));
}

TEST_F(ClusterTasksTest, ResumesNoTaskThatWasCancelled) {
  const Signal signal{tasks};
  tasks.spawn(await(signal, 5ms));
  tasks.spawn(cancel_and_wait());
  run_for(1s);
  signal.raise();
  EXPECT_TRUE(ends.empty());
}

}  // namespace
}  // namespace troupe::node::lone
