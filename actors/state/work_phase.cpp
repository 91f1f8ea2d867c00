#include "actors/state/work_phase.hpp"

#include "base/check.hpp"

namespace troupe::actors {

base::Result<void> check_invariants(const OutboxEntry& entry) {
  const auto broken = [&entry](const char* why) {
    return base::Error{base::Errc::malformed,
                       "the stored message '" + entry.key() + "' is damaged: " + why};
  };
  if (has_run(entry) && !entry.is_job) {
    return broken("it runs, but is no job");
  }
  if (has_run(entry) && entry.runs == 0) {
    return broken("it runs, but has no attempt");
  }
  if (entry.is_cancelled_by_sender && !entry.content.is_recalled) {
    return broken("its sender has cancelled it, but it is not recalled");
  }
  return {};
}

void make_job(OutboxEntry& entry) {
  TROUPE_CHECK(!entry.is_job, "only a delivery becomes a job");
  entry.is_job = true;
  entry.runs = 0;
}

void count_failed_attempt(OutboxEntry& entry) {
  TROUPE_CHECK(!entry.is_job, "a job counts an attempt when it begins");
  ++entry.runs;
}

void begin_run(OutboxEntry& entry, const AnyRef& runner, std::uint64_t run) {
  TROUPE_CHECK(entry.is_job && !has_run(entry) && run != 0, "a job has one run at a time");
  TROUPE_CHECK(!entry.content.is_recalled, "a cancelled job never begins (G20)");
  entry.may_have_arrived = true;
  entry.runner = runner;
  entry.run = run;
  ++entry.runs;
  // A notice may have failed for want of a receiver, which is there now. The job has not ended.
  entry.notice = {};
}

void end_run(OutboxEntry& entry, RunEnd end) {
  TROUPE_CHECK(has_run(entry) && entry.runs > 0, "only a run that was counted can end");
  if (end == RunEnd::not_begun) {
    --entry.runs;
  } else {
    TROUPE_CHECK(!has_used_attempts(entry), "a job ends with its last attempt (G19)");
  }
  entry.runner = {};
  entry.run = 0;
  // If a notice has failed, the result behind it is lost by now. The next run brings another one.
  entry.notice = {};
}

void begin_backoff(RetryState& retry, base::WallTime now, base::Duration pause) {
  retry.pause = pause;
  retry.not_before = now + pause;
}

void continue_after(OutboxEntry& entry, const JobPause& pause) {
  TROUPE_CHECK(entry.is_job && entry.runs == 0, "only a new job can take the place of another");
  entry.runs = pause.runs;
  entry.added_ms = pause.added_ms;
  entry.retry = pause.retry;
  entry.retry.not_before = {};
  entry.setbacks = pause.setbacks;
  entry.start_by = pause.start_by;
}

void end_backoff(OutboxEntry& entry) {
  entry.retry.not_before = {};
}

void recall(OutboxEntry& entry, Recaller recaller) {
  if (recaller == Recaller::sender) {
    TROUPE_CHECK(!has_failing_notice(entry), "a sender gives no notice up (G19)");
    entry.is_cancelled_by_sender = true;
  }
  // A recall does not soften a cancel that came before it.
  entry.keeps_place = recaller == Recaller::operator_recall && has_run(entry) &&
                      (entry.keeps_place || !entry.content.is_recalled);
  entry.content.is_recalled = true;
  // Only a notice that the operator could see failing is given up. One that fails later comes
  // again.
  entry.notice.recalled = entry.notice.kind;
  end_backoff(entry);
}

void fail_notice(OutboxEntry& entry, FailingNotice::Kind notice) {
  TROUPE_CHECK(notice != FailingNotice::Kind::none, "only Replied and Undelivered can fail");
  entry.notice.kind = notice;
}

}  // namespace troupe::actors
