#include "actors/state/work_phase.hpp"

#include <gtest/gtest.h>

#include <tuple>

#include "base/random.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

TEST(WorkPhase, FollowsTheStepsOfAJob) {
  OutboxEntry job{.content = {.attempts = 2}};
  count_failed_attempt(job);
  make_job(job);
  EXPECT_TRUE(awaits_attempt(job) && !is_in_backoff(job) && !is_retried(job));
  EXPECT_EQ(next_attempt(job), 1U);
  begin_run(job, {}, 7);
  EXPECT_TRUE(is_at_worker(job) && !awaits_attempt(job));
  EXPECT_EQ(failure_count(job), 0U);
  end_run(job, RunEnd::not_begun);
  EXPECT_EQ(next_attempt(job), 1U);
  begin_run(job, {}, 8);
  end_run(job, RunEnd::failed);
  begin_backoff(job.retry, base::WallTime{1h}, 1s);
  EXPECT_TRUE(is_in_backoff(job) && !is_retried(job));
  EXPECT_EQ(failure_count(job), 1U);
  end_backoff(job);
  EXPECT_TRUE(is_retried(job));
  begin_run(job, {}, 9);
  EXPECT_TRUE(has_used_attempts(job));
  recall(job, Recaller::sender);
  EXPECT_TRUE(job.content.is_recalled && !has_failing_notice(job));
  EXPECT_TRUE(is_at_worker(job));
  fail_notice(job, FailingNotice::Kind::undelivered);
  EXPECT_TRUE(has_failing_notice(job));
  EXPECT_FALSE(is_at_worker(job));
}

TEST(WorkPhase, OfAJobThatBeginsAfterAFailedNoticeIsRunning) {
  OutboxEntry job{.is_job = true};
  fail_notice(job, FailingNotice::Kind::undelivered);
  begin_run(job, {}, 7);
  EXPECT_TRUE(is_at_worker(job) && !awaits_attempt(job));
}

TEST(WorkPhase, OnlyARecallAloneLeavesAHandlerItsWorkerSlot) {
  for (const Recaller first : {Recaller::operator_recall, Recaller::operator_cancel}) {
    for (const Recaller second : {Recaller::operator_recall, Recaller::operator_cancel}) {
      OutboxEntry job{.is_job = true};
      begin_run(job, {}, 7);
      recall(job, first);
      recall(job, second);
      EXPECT_EQ(base::from_wire<OutboxEntry>(job.bytes()).value().keeps_place,
                first == Recaller::operator_recall && second == first);
    }
  }
}

TEST(WorkPhase, OutlivesTheStoreAfterAnySteps) {
  const auto phase = [](const auto& entry) {
    return std::tuple{has_failing_notice(entry), entry.content.is_recalled, has_run(entry),
                      is_in_backoff(entry), is_retried(entry)};
  };
  base::Random random{1};
  for (int life = 0; life < 200; ++life) {
    OutboxEntry job{.content = {.attempts = 3}, .is_job = true};
    for (int step = 0; step < 12; ++step) {
      const std::uint64_t choice = random.below(12);
      if (choice == 0) {
        recall(job, Recaller::operator_recall);
      } else if (choice == 1) {
        fail_notice(job, FailingNotice::Kind::replied);
      } else if (choice == 2) {
        end_backoff(job);
      } else if (has_run(job)) {
        end_run(job, has_used_attempts(job) || choice < 6 ? RunEnd::not_begun : RunEnd::failed);
        begin_backoff(job.retry, base::WallTime{1h}, 1s);
      } else if (!job.content.is_recalled) {
        begin_run(job, {}, 7);
      }
      const OutboxEntry stored = base::from_wire<OutboxEntry>(job.bytes()).value();
      ASSERT_TRUE(check_invariants(stored).ok()) << life;
      ASSERT_EQ(phase(stored), phase(job)) << life;
      ASSERT_LE(stored.runs, 3U) << life;
    }
  }
}

TEST(WorkPhase, ABrokenInvariantOfAStoredEntryIsAnError) {
  for (const OutboxEntry& entry :
       {OutboxEntry{.runs = 1, .run = 7}, OutboxEntry{.is_job = true, .run = 7},
        OutboxEntry{.is_cancelled_by_sender = true}}) {
    EXPECT_EQ(check_invariants(entry).error().code, base::Errc::malformed);
  }
}

TEST(WorkPhaseDeathTest, AStepThatBreaksAPromiseEndsTheProgram) {
  OutboxEntry job{.content = {.attempts = 1}, .is_job = true};
  begin_run(job, {}, 7);
  EXPECT_DEATH(begin_run(job, {}, 8), "one run at a time");
  EXPECT_DEATH(end_run(job, RunEnd::failed), "ends with its last attempt");
}

}  // namespace
}  // namespace troupe::actors
