#include "jobs/batch/job_phase.hpp"

#include <gtest/gtest.h>

#include <string>

namespace troupe::node {
namespace {

/// A letter for each phase: nothing, cancel, resume or new attempts.
std::string effects(JobCommand command, control::JobStatus job) {
  std::string all;
  for (const JobState state : base::shown_job_states) {
    job.state = to_string(state);
    EXPECT_EQ(phase_of(job), state);
    all += "-crn"[static_cast<int>(effect_of(command, job))];
  }
  return all;
}

TEST(JobPhase, DecidesWhatACommandDoes) {
  EXPECT_EQ(effects(JobCommand::cancel, {}), "cccccc---");
  EXPECT_EQ(effects(JobCommand::retry, {}), "-------nn");
  EXPECT_EQ(effects(JobCommand::retry, {.next_time = base::WallTime{}}), "--r-rr-nn");
}

TEST(JobPhase, TreatsACancelledJobAlikeBeforeAndAfterItsEnd) {
  EXPECT_EQ(effects(JobCommand::cancel, {.is_cancelled = true}), "---------");
  EXPECT_EQ(effects(JobCommand::retry, {.is_cancelled = true}), "nnnnnnnnn");
}

}  // namespace
}  // namespace troupe::node
