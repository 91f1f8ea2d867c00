#include "protocol/job_options.hpp"

#include <gtest/gtest.h>

#include <chrono>

#include "protocol/batch_protocol.hpp"

namespace troupe::node::control {
namespace {

using namespace std::chrono_literals;

JobOptions through_batch(const JobOptions& options) {
  PlanBatch batch;
  set_job_options(batch.part, batch.plan, options);
  batch = base::from_wire<PlanBatch>(base::to_wire_by_name(batch)).value();
  return job_options_of(batch.part, batch.plan);
}

JobOptions through_schedule(const JobOptions& options) {
  ScheduleOptions schedule;
  set_job_options(schedule, options);
  return job_options_of(base::from_wire<ScheduleOptions>(base::to_wire_by_name(schedule)).value());
}

TEST(JobOptions, EachOneTravelsInBothMessages) {
  const JobOptions all{3, 2s, 5min, -7, "key", 1h, 10s, 4, true};
  // So an option that is added to the struct has to be added here.
  all.troupe_fields()([](const auto&... given) {
    const JobOptions defaults;
    defaults.troupe_fields()([&](const auto&... usual) { EXPECT_TRUE(((given != usual) && ...)); });
  });
  EXPECT_EQ(through_batch(all), all);
  EXPECT_EQ(through_schedule(all), all);
}

TEST(JobOptions, NotGivenDiffersFromEachValue) {
  for (const JobOptions& options :
       {JobOptions{.priority = 0}, JobOptions{.attempts = 0, .priority = 0, .retention = 24h},
        JobOptions{.priority = 0, .retention = 7 * 24h}}) {
    EXPECT_EQ(through_batch(options), options);
    EXPECT_EQ(through_schedule(options), options);
  }
}

TEST(JobOptions, NotGivenHasTheValuesThatEarlierReleasesSend) {
  PlanBatch batch;
  set_job_options(batch.part, batch.plan, {});
  EXPECT_EQ(batch.part.attempts, 0U);
  EXPECT_EQ(batch.part.retention, 24h);
  ScheduleOptions schedule;
  set_job_options(schedule, {});
  EXPECT_EQ(schedule.retention, 7 * 24h);
}

TEST(JobOptions, WithoutTheFlagsZeroIsNoLimitAndTheDefaultRetentionIsNotGiven) {
  const JobOptions earlier{.attempts = 0, .priority = 0};
  EXPECT_EQ(job_options_of(SubmitBatch{}), earlier);
  EXPECT_EQ(job_options_of(ScheduleOptions{}), earlier);
  EXPECT_EQ(job_options_of(SubmitBatch{.retention = 1h}).retention, 1h);
}

TEST(JobOptions, WithoutAPriorityThatOfTheMessageStays) {
  PlanBatch batch{.part = {.priority = 9}};
  set_job_options(batch.part, batch.plan, {});
  EXPECT_EQ(batch.part.priority, 9);
  set_job_options(batch.part, batch.plan, {.priority = 0});
  EXPECT_EQ(batch.part.priority, 0);
}

}  // namespace
}  // namespace troupe::node::control
