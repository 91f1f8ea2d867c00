#include "jobs/batch/failure_tally.hpp"

#include <gtest/gtest.h>

#include "actors/durable/retry.hpp"
#include "actors/state/attempt_log.hpp"

namespace troupe::node {
namespace {

void add_failed_job(FailureTally& tally, const std::string& why, const std::string& node) {
  actors::AttemptLog log;
  log.add({.number = 1, .end = actors::AttemptEnd::failed, .node = node, .why = why});
  tally.add_job({.example = why, .job = "a/1", .jobs = 1}, log, {});
}

TEST(FailureTally, GroupsTextsThatDifferInTheirNumbers) {
  FailureTally tally;
  add_failed_job(tally, "no font", "n1");
  add_failed_job(tally, "frame 7 is bad", "n1");
  add_failed_job(tally, "frame 8 is bad", "n2");
  add_failed_job(tally, "frame 9 is bad", "n2");
  ASSERT_EQ(tally.groups.size(), 2U);
  const control::JobFailures& most = tally.groups[0];
  EXPECT_EQ(std::tuple(most.text, most.jobs, most.nodes[0].node, most.nodes[0].count),
            std::tuple("frame # is bad", 3U, "n2", 2U));
  tally.note_retry("frame 8 is bad");
  EXPECT_EQ(std::tuple(most.jobs, most.attempts), std::tuple(2U, 3U));
  tally.note_retry_of_all();
  EXPECT_FALSE(tally.has_failed_jobs());
}

TEST(FailureTally, TellsLongTextsApartByTheirEndsAndPutsFailedJobsFirst) {
  FailureTally tally;
  const std::string traceback(700, '-');
  add_failed_job(tally, traceback + "the disk is full", "n1");
  add_failed_job(tally, traceback + "the disk is full", "n1");
  tally.note_retry_of_all();
  add_failed_job(tally, traceback + "wrong password", "n1");
  ASSERT_EQ(tally.groups.size(), 2U);
  EXPECT_TRUE(tally.groups[0].text.ends_with("wrong password"));
  EXPECT_TRUE(actors::has_failure(traceback + "wrong password", tally.groups[0].text));
  EXPECT_FALSE(actors::has_failure(traceback + "wrong password", tally.groups[1].text));
}

TEST(FailureTally, StaysSmallAndLosesNoCount) {
  FailureTally tally;
  for (int i = 0; i < 500; ++i) {
    add_failed_job(tally, std::string(1 + i % 50, 'x'), "worker " + std::to_string(i));
  }
  EXPECT_EQ(tally.groups.size(), FailureTally::Bounds{}.groups + 1);
  std::uint64_t on_nodes = 0;
  for (const control::JobFailures& group : tally.groups) {
    EXPECT_LE(group.nodes.size(), FailureTally::Bounds{}.nodes + 1);
    for (const control::NodeFailures& node : group.nodes) {
      on_nodes += node.count;
    }
  }
  EXPECT_EQ(on_nodes, 500U);
}

}  // namespace
}  // namespace troupe::node
