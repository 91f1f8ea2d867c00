#include "jobs/schedule/schedule_checker.hpp"

#include <gtest/gtest.h>

#include "jobs/batch/batch_fields.hpp"
#include "jobs/schedule/schedule_fields.hpp"

namespace troupe::node {
namespace {

base::StateStore::Row stored_stage(const std::string& id, bool has_failed,
                                   bool is_accepted = false) {
  BatchFields batch;
  batch.status.id = id;
  batch.status.size = 1;
  batch.status.is_closed = true;
  (has_failed ? batch.status.failed : batch.status.replied) = 1;
  batch.status.is_accepted = is_accepted;
  return {.name = control::batch_prefix + id, .fields = base::to_wire(batch)};
}

base::StateStore::Row blocked_stage(const std::string& id, bool is_behind_failure) {
  BatchFields batch;
  batch.status.id = id;
  batch.status.size = 1;
  batch.gate = BatchGate::of({.after = {"other"}}, {});
  if (is_behind_failure) {
    batch.status.stuck_stages.insert("other");
  }
  return {.name = control::batch_prefix + id, .fields = base::to_wire(batch)};
}

TEST(ScheduleChecker, JudgesByTheLastRunThatIsOverAndByItsStages) {
  struct Case {
    std::vector<std::string> outcomes;  ///< of the runs r0, r1, …
    std::vector<base::StateStore::Row> rows;
    std::string trouble;
  };
  const std::vector<Case> cases{
      {{}, {}, ""},
      {{"succeeded", "failed"}, {stored_stage("r1/0/a", true)}, ""},
      {{"working", "failed"}, {}, "failed"},
      {{"failed"}, {stored_stage("r0", true, true)}, ""},
      {{"succeeded", "succeeded"},
       {blocked_stage("r0/0/a", false), stored_stage("r1/0/a", true)},
       "stage_failed"},
      {{"succeeded", "succeeded"},
       {stored_stage("r0/0/a", false), stored_stage("r1/0/a", true)},
       ""},
      {{"succeeded", "failed"}, {blocked_stage("r0/0/a", false)}, ""},
      {{"succeeded"}, {blocked_stage("r0/0/a", true)}, "stage_failed"},
      {{"refused"}, {}, "refused"},
      {{"skipped", "working"}, {}, "skipped"},
      {{"skipped", "succeeded"}, {}, ""},
      {{"succeeded"}, {stored_stage("r0/0/a/3/b", true)}, "stage_failed"},
      {{"succeeded"}, {stored_stage("r0/0/a", true, true), stored_stage("r0-1", true)}, ""},
      {{"succeeded"}, {{.name = "system/batch/r0/0/erased"}}, ""}};
  const base::WallTime now{};
  for (const Case& one : cases) {
    ScheduleFields schedule{.course = {.next = now}};
    ScheduleFields::Course& course = schedule.course;
    for (const std::string& outcome : one.outcomes) {
      const std::string batch = 'r' + std::to_string(course.runs.size());
      course.skipped += outcome == "skipped" ? 1 : 0;
      course.runs.push_back({{.outcome = outcome, .batch = outcome == "skipped" ? "" : batch}});
    }
    for (const std::size_t checked_runs : {1U, 20U}) {
      ScheduleChecker checker{schedule, checked_runs};
      while (checker.wanted()) {
        checker.take({one.rows});
      }
      EXPECT_EQ(checker.result(now).trouble, one.trouble) << &one - cases.data();
      EXPECT_EQ(checker.result(now + ScheduleChecker::late_after).trouble, "late");
    }
    course.next.reset();
    EXPECT_EQ(ScheduleChecker(schedule, 1).result(now).trouble, "") << "it is paused";
  }
}

TEST(ScheduleChecker, LeavesARunAcceptedAfterItsBatchHasExpired) {
  for (const bool is_accepted : {false, true}) {
    ScheduleFields schedule{.course = {.next = base::WallTime{}}};
    schedule.course.runs.assign(
        2, {.shown = {.outcome = "failed", .batch = "r"}, .is_accepted = is_accepted});
    ScheduleChecker checker{schedule, 1};
    checker.take({});
    EXPECT_FALSE(checker.wanted()) << "the earlier run does not matter";
    EXPECT_EQ(checker.result({}).trouble, is_accepted ? "" : "failed");
  }
}

TEST(ScheduleChecker, ShowsAFailedStageBeforeManyOthers) {
  ScheduleFields schedule;
  schedule.add({.outcome = "succeeded", .batch = "r"});
  ScheduleChecker checker{schedule, 1};
  checker.take({std::vector(50, stored_stage("r/0/a", false)), "more"});
  EXPECT_TRUE(checker.result({}).runs.at(0).is_partial);
  checker.take({{stored_stage("r/0/z", true)}});
  const control::RunStages run = checker.result({}).runs.at(0);
  EXPECT_FALSE(run.is_partial);
  EXPECT_EQ(run.count, 51U);
  EXPECT_EQ(run.stages.size(), ScheduleChecker::stages_shown_max);
  EXPECT_EQ(run.stages.at(0).id, "r/0/z");
}

}  // namespace
}  // namespace troupe::node
