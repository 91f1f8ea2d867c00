// Unfinished work wakes its actor. No test sends a message to an actor that has to wake.

#include "cluster-tests/harness/clerk_test.hpp"

namespace troupe::harness::clerk {
namespace {

using namespace std::chrono_literals;

class Waking : public ClerkTest {
 protected:
  /// Stores a delivery whose receiver cannot start yet.
  void owe(const std::string& sender) {
    diaries["job/payee"].stops_at_start = true;
    ASSERT_TRUE(ask(sender, Pay{"job/payee"}).ok());
  }
  bool arrives(std::size_t senders, base::Duration limit) {
    diaries["job/payee"].stops_at_start = false;
    return world.run_until([&] { return diaries["job/payee"].notes.size() == senders; }, limit);
  }
};

TEST_F(Waking, FollowsAKill) {
  owe("job/1");
  world.crash(holder("job/1"));
  EXPECT_TRUE(arrives(1, 4s));
}

TEST_F(Waking, FollowsAKillAndAStopBesideAnOldSnapshot) {
  world.states().old_snapshot = "a report";
  owe("job/1");
  owe("job/2");
  world.run_for(20s);
  EXPECT_EQ(command(node::control::Health{})->conditions.at(0).code, "old_snapshot");
  ASSERT_TRUE(command(node::control::Stop{.name = "job/2"}).ok());
  world.crash(holder("job/1"));
  EXPECT_TRUE(arrives(2, 17s));
}

TEST_F(Waking, FollowsADrainWhichDoesNotWaitForDeliveries) {
  owe("job/1");
  const auto left = drain(holder("job/1"));
  EXPECT_EQ(left.lost, 0U);
  EXPECT_LT(left.duration_ms, 1000U);
  EXPECT_TRUE(arrives(1, 4s));
}

TEST_F(Waking, FollowsARestartOfAllOnceTheStoreIsBack) {
  owe("job/1");
  owe("solo");
  ASSERT_TRUE(command(node::control::Stop{.name = "solo"}).ok());
  world.states().is_away = true;
  restart_all();
  EXPECT_FALSE(arrives(2, 7s));
  world.states().is_away = false;
  EXPECT_TRUE(arrives(2, 12s));
}

TEST_F(Waking, FollowsAnOutageBesideAnOldSnapshot) {
  world.states().old_snapshot = "a report";
  owe("job/1");
  world.states().is_away = true;
  restart_all();
  for (int i = 0; i < 5; ++i) {  // its starts fail, and so do the queries
    EXPECT_FALSE(ask("job/1", Pay{"job/other"}).ok());
    world.run_for(2s);
  }
  world.states().is_away = false;
  EXPECT_TRUE(arrives(1, 30s));
}

TEST_F(Waking, FollowsAStopAfterAPause) {
  for (const std::string name : {"job/1", "solo"}) {
    owe(name);
    ASSERT_TRUE(command(node::control::Stop{.name = name}).ok());
  }
  world.run_for(9s);
  EXPECT_EQ(diaries["job/1"].starts + diaries["solo"].starts, 2);
  EXPECT_TRUE(arrives(2, 8s));
}

TEST_F(Waking, SparesErasedNamesAndStoppedTrees) {
  any_node().start<Clerk>("top");
  any_node().start<Clerk>("top/a");
  owe("top/p/1");
  ASSERT_TRUE(command(node::control::Stop{.name = "top"}).ok());
  for (const std::string name : {"job/1", "solo"}) {
    owe(name);
    ASSERT_TRUE(command(node::control::Stop{.name = name}).ok());
    ASSERT_TRUE(command(node::control::EraseState{name}).ok());
  }
  world.run_for(30s);
  EXPECT_EQ(diaries["job/1"].starts + diaries["solo"].starts + diaries["top/p/1"].starts, 3);
  any_node().start<Clerk>("top");
  EXPECT_TRUE(arrives(1, 8s));
}

TEST_F(Waking, StartsActorsWithTimersAndSubscriptionsAfterEachDrain) {
  ASSERT_TRUE(ask("job/idle", Count{}).ok());
  for (const char* node : {"n1", "n2", "n3"}) {
    EXPECT_TRUE(ask("job/timer", Wind{}).ok());
    EXPECT_TRUE(ask("job/topic", Listen{"news"}).ok());
    (void)drain(node);
    if (world.running().empty()) {
      restart_all();
    }
    world.run_for(1s);
    EXPECT_EQ(diaries["job/timer"].running + diaries["job/topic"].running, 2) << node;
  }
  EXPECT_EQ(diaries["job/idle"].starts, 1);
}

TEST_F(Waking, SparesANameThatIsStoppedAtAnyMomentOfADrain) {
  for (int i = 0; i < 60; ++i) {
    ASSERT_TRUE(ask("job/" + std::to_string(i), Wind{}).ok());
  }
  for (int i = 0; i < 60; ++i) {
    if (i == 20) {
      world.leave("n2");
    }
    world.node("n1").stop("job/" + std::to_string(i));
    world.run_for(100us);
  }
  world.run_for(10s);
  for (const auto& [name, diary] : diaries) {
    EXPECT_EQ(diary.running, 0) << name;
  }
}

}  // namespace
}  // namespace troupe::harness::clerk
