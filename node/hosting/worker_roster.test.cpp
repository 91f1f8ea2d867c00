#include "node/hosting/worker_roster.hpp"

#include <gtest/gtest.h>

#include "actors/testing/test_actors.hpp"
#include "actors/testing/test_system.hpp"

namespace troupe::node {
namespace {

class WorkerRosterTest : public ::testing::Test {
 protected:
  testing::TestSystem system;
  actors::AnyRef one = system.spawn<testing::Counter>();
  actors::AnyRef other = system.spawn<testing::Counter>();
  WorkerRoster roster;
};

TEST_F(WorkerRosterTest, KnowsWhichMessagesEachWorkerHandles) {
  EXPECT_FALSE(roster.all_lack(1)) << "without workers, messages wait";
  control::Work work;
  work.types = {1};
  EXPECT_TRUE(roster.note(one, work));
  EXPECT_FALSE(roster.note(one, {}));
  EXPECT_TRUE(roster.handles(one, 1));
  EXPECT_TRUE(roster.all_lack(2));

  EXPECT_TRUE(roster.note(other, {}));
  EXPECT_FALSE(roster.all_lack(2)) << "a worker that names no messages may have any";
  roster.note_lack(other, 2);
  EXPECT_TRUE(roster.all_lack(2));
  EXPECT_TRUE(roster.handles(other, 3));
}

TEST_F(WorkerRosterTest, KeepsTheLowestLimitsOfTheConnectedWorkers) {
  control::Work work;
  work.running_jobs_max = 8;
  work.jobs_per_second = 2;
  (void)roster.note(one, work);
  work.running_jobs_max = 3;
  work.jobs_per_second = 0;
  (void)roster.note(other, work);
  EXPECT_EQ(roster.limits(), (WorkerRoster::Limits{3, 2}));
  roster.remove(other);
  EXPECT_EQ(roster.limits(), (WorkerRoster::Limits{8, 2}));
}

}  // namespace
}  // namespace troupe::node
