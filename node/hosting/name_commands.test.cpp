#include "node/hosting/name_commands.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

using NameCommandsTest = WithHosting;

TEST_F(NameCommandsTest, AreRecordedOnlyWhenTheRegistryHasThem) {
  is_registry_away = true;
  give(Order::start, "solo");
  give(Order::stop, "job/1");
  run_for(2s);
  EXPECT_EQ(recorded, 0);
  is_registry_away = false;
  run_for(2s);
  EXPECT_EQ(recorded, 2);
}

TEST_F(NameCommandsTest, AreRecordedOnlyWhenTheyAreOnTheDisk) {
  is_disk_away = true;
  give(Order::start, "solo");
  give(Order::start, "solo/below");
  give(Order::start, "job/1");
  give(Order::stop, "job/2");
  run_for(2s);
  EXPECT_EQ(recorded, 0);
  EXPECT_TRUE(runs("job/1"));
  EXPECT_EQ(add("job/3"), 1) << "a first message does not wait for the disk";
  is_disk_away = false;
  run_for(10ms);
  EXPECT_EQ(recorded, 4);
}

TEST_F(NameCommandsTest, AreGivenAgainIfTheStoreGoesBackBeforeItsSync) {
  is_disk_away = true;
  give(Order::start, "job/1");
  give(Order::start, "solo");
  give(Order::start, "solo/below");
  run_for(1s);
  end_sync_waits(false);
  run_for(1s);
  EXPECT_EQ(recorded, 0);
  is_disk_away = false;
  run_for(10ms);
  EXPECT_EQ(recorded, 3);
}

TEST_F(NameCommandsTest, DoNotWaitForTheEndOfAnActor) {
  give(Order::start, "job/1/child");
  give(Order::start, "job/1/child/below");
  for (const char* name : {"solo", "job/2", "job/1/child"}) {
    database.is_away = false;
    run_for(2s);
    ASSERT_EQ(add(name), 1);
    database.is_away = true;
    ASSERT_EQ(add(name), -1);  // so it cannot end
    recorded = 0;
    give(Order::stop, name);
    run_for(20ms);
    EXPECT_EQ(recorded, 1) << name;
  }
}

TEST_F(NameCommandsTest, StartANameAgainThatIsStillStopping) {
  for (const char* name : {"solo", "job/1"}) {
    ASSERT_EQ(add(name), 1);
    give(Order::stop, name);
    give(Order::start, name);
    run_for(1s);
    EXPECT_TRUE(runs(name));
    EXPECT_EQ(starts[name], 2);
  }
}

TEST_F(NameCommandsTest, AreNotRecordedWhileNoNodeHostsTheName) {
  give(Order::start, "late");
  give(Order::start, "never");
  run_for(1s);
  EXPECT_EQ(recorded, 0);
  give(Order::stop, "never");
  kinds.host<Adder>("late", {}, &starts).value();
  carry_out(cluster.set_hosts({"late"}, clock.now()));
  hosting.on_members(cluster.members());
  run_for(1s);
  EXPECT_EQ(recorded, 3);
  EXPECT_TRUE(runs("late"));
}

TEST_F(NameCommandsTest, AreNotRecordedIfTheNodeEndsFirst) {
  is_registry_away = true;
  give(Order::start, "solo");
  run_for(10ms);
  hosting.close();
  run_for(1s);
  EXPECT_EQ(recorded, 0);
}

}  // namespace
}  // namespace troupe::node::lone
