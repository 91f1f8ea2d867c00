#include "jobs/batch/backoff_jobs.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

class BackoffJobsTest : public ::testing::Test {
 protected:
  using Verb = BackoffJobs::Verb;

  actors::DeferredValues& values() { return owner.tables().get<actors::DeferredValues>(); }
  void add(std::uint64_t index, base::Duration pause, const std::string& reason = "a bug") {
    const actors::RetryState retry{0, reason, owner.time.wall_now() + pause, pause};
    owner.handle([&] { jobs.add(values(), {index, base::Bytes(1), {1, 0, retry}}); });
  }
  /// The jobs that leave, each with the first letter of its verb.
  std::string take(std::size_t room = 100) {
    std::string left;
    const auto leave = [&](const BackoffJobs::Job& job, Verb verb) {
      if (room == 0) {
        return false;
      }
      --room;
      left += std::to_string(job.index) + "rcn"[static_cast<int>(verb)];
      return true;
    };
    while (room > 0 && jobs.has_next(owner.time.wall_now())) {
      owner.handle([&] {
        values().read(jobs.begin_read(2), [&](const BackoffJobs::Values& found) {
          EXPECT_TRUE(jobs.take(values(), found, owner.time.wall_now(), leave));
        });
      });
    }
    return left;
  }

  actors::testing::FakeOwner owner;
  BackoffJobs::Stored stored;
  const std::string incarnation = "1";
  BackoffJobs jobs{stored, incarnation};
};

TEST_F(BackoffJobsTest, ComeBackWhenTheirPausesEndAndLeaveNothing) {
  add(1, 3h);
  add(2, 1h);
  add(3, 2h);
  EXPECT_EQ(jobs.next_time(), owner.time.wall_now() + 1h);
  EXPECT_EQ(take(), "");
  owner.run_for(150min);
  EXPECT_EQ(take(1), "2r");
  EXPECT_EQ(take(), "3r");
  EXPECT_EQ(jobs.next_time(), owner.time.wall_now() + 30min);
  owner.run_for(30min);
  EXPECT_EQ(take(), "1r");
  EXPECT_TRUE(owner.disk.state.entries.empty());
}

TEST_F(BackoffJobsTest, MissNoJobThatComesDuringARead) {
  add(1, 1h);
  add(2, 3h);
  owner.run_for(1h);
  BackoffJobs::Values found;
  owner.handle(
      [&] { values().read(jobs.begin_read(9), [&](auto read) { found = std::move(read); }); });
  add(3, 1s);
  owner.handle([&] {
    EXPECT_TRUE(jobs.take(values(), found, owner.time.wall_now(), [](auto&&...) { return true; }));
  });
  owner.run_for(1s);
  EXPECT_EQ(take(), "3r");
}

TEST_F(BackoffJobsTest, ObeyACommandOnlyIfTheyWereThereAndHaveItsFailure) {
  add(1, 1h, "no font 12");
  add(2, 2h, "a bug");
  add(3, 3h, "no font 13");
  jobs.give_command({Verb::cancel, "no font #"});
  add(4, 4h, "no font 14");
  EXPECT_EQ(take(1), "1c");
  jobs.give_command({Verb::resume, "font"});
  EXPECT_EQ(take(), "3c4r");
  EXPECT_EQ(jobs.size(), 1U);
  jobs.give_command({Verb::cancel});
  jobs.give_command({Verb::renew});
  EXPECT_EQ(take(), "2n");
}

TEST_F(BackoffJobsTest, AreCancelledBeforeOthersNeedRoomUnlessARetryComesFirst) {
  add(1, 1h);
  add(2, 2h);
  add(3, 3h);
  jobs.give_command({.verb = Verb::cancel, .index = 2});
  jobs.revoke_cancels();
  jobs.give_command({.verb = Verb::resume});
  jobs.give_command({.verb = Verb::cancel, .index = 3});
  jobs.give_command({.verb = Verb::cancel, .only_waiting = true});
  EXPECT_EQ(take(), "3c1r2n");
}

TEST_F(BackoffJobsTest, DoNotWaitForACalendarThatWasAhead) {
  owner.time.ahead += std::chrono::years{3};
  add(1, 1h);
  add(2, 2h);
  owner.time.ahead -= std::chrono::years{3};
  jobs.note_time(owner.time.wall_now());
  EXPECT_EQ(take(), "");
  owner.run_for(1h);
  EXPECT_EQ(take(), "1r");
  owner.run_for(1h);
  EXPECT_EQ(take(), "2r");
}

}  // namespace
}  // namespace troupe::node
