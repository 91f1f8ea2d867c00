#include "jobs/batch/end_recorder.hpp"

#include <algorithm>

#include "actors/durable/retry.hpp"
#include "actors/state/attempt_log.hpp"
#include "actors/state/job_id.hpp"
#include "base/text/characters.hpp"
#include "jobs/batch/job_phase.hpp"
#include "jobs/batch/job_story.hpp"

namespace troupe::node {

namespace {

/// Also counts the job as replied or failed in the batch's status.
control::BatchResult result_of_end(BatchFields& batch, std::uint64_t index,
                                   const actors::DeliveryEnd& end) {
  control::BatchResult result{.position = batch.results.end, .index = index};
  if (end.is_reply) {
    result.reply.assign(end.reply.begin(), end.reply.end());
    ++batch.status.replied;
    return result;
  }
  const bool is_cancelled = end.reason == actors::Undelivered::Reason::cancelled;
  result.reason = to_string(end.reason);
  result.why = is_cancelled ? "it was cancelled" : end.why;
  result.code = end.code;
  ++batch.status.failed;
  if (!is_cancelled) {
    batch.status.failure = base::abridged(end.why, last_failure_bytes_max);
  }
  return result;
}

}  // namespace

void record_end(BatchFields& batch, actors::DeferredValues& values, std::uint64_t index,
                base::ByteView message, const actors::DeliveryEnd& end, base::WallTime now) {
  const actors::AttemptLog log = actors::AttemptLog::in(end.attempts);
  if (!end.is_reply && end.reason != actors::Undelivered::Reason::cancelled) {
    BatchFields::Status& status = batch.status;
    status.first_failed = status.failure.empty() && batch.failed_jobs() == 0
                              ? now
                              : std::min(status.first_failed, now);
    status.last_failed = std::max(status.last_failed, now);
  }
  control::BatchResult result = result_of_end(batch, index, end);
  if (end.is_reply && !log.kept.empty() && log.kept.back().end == actors::AttemptEnd::succeeded) {
    result.why = log.kept.back().why;  // a warning, as of processes that were killed
  }
  batch.results.append(values, base::to_wire(result));

  JobEnd brief{.position = result.position, .index = index};
  std::int64_t ended_ms = ms_since_1970(now);
  if (!end.is_reply) {
    brief.outcome = end.reason == actors::Undelivered::Reason::cancelled ? JobOutcome::cancelled
                                                                         : JobOutcome::failed;
    brief.failure = batch.failures.end;
  }
  if (!log.kept.empty()) {
    const actors::PastAttempt& last = log.kept.back();
    brief.ran_ms = last.ran_ms;
    brief.node = last.node;
    ended_ms = end.is_reply ? last.ended_ms : ended_ms;
  }
  brief.ended_ms = ended_ms - ms_since_1970(batch.status.created);
  // Most jobs succeed at once. Their JobEnd says all, so they cost no stored value of their own.
  const bool is_plain = end.is_reply && log.kept.size() <= 1 && end.runs <= 1 && result.why.empty();
  brief.has_story = brief.outcome == JobOutcome::failed || (!is_plain && !log.kept.empty());
  batch.ends.append(values, batch.incarnation(), brief);

  if (!end.is_reply) {
    // The outbox drops the message and the checkpoint now, but a retry needs both.
    FailedJob failed{index, {message.begin(), message.end()}, log.bytes()};
    failed.checkpoint.assign(end.checkpoint.begin(), end.checkpoint.end());
    if (brief.has_story) {
      failed.story = result.position;
    }
    batch.failures.append(values, base::to_wire(failed));
  }
  if (!brief.has_story) {
    return;
  }
  const base::WallTime ended = time_at_ms(ended_ms);
  values.put(JobStory::key_of_end(batch.incarnation(), index, result.position),
             base::to_wire(JobStory{.index = index,
                                    .outcome = brief.outcome,
                                    .runs = end.runs,
                                    .attempts = log.bytes(),
                                    .why = actors::cut_reason(result.why),
                                    .time = ended,
                                    .position = result.position,
                                    .failure = brief.failure,
                                    .reason = result.reason,
                                    .code = result.code}));
  batch.use_trouble().tally.add_job({.example = result.why,
                                     .job = actors::BatchJobId{batch.status.id, index}.text(),
                                     .jobs = brief.outcome == JobOutcome::failed ? 1U : 0U,
                                     .last = ended},
                                    log, {});
}

base::Bytes record_retry(const BatchFields& batch, actors::DeferredValues& values,
                         const FailedJob& job) {
  if (job.story) {
    values.remove(JobStory::key_of_end(batch.incarnation(), job.index, *job.story),
                  JobStory::bytes_max);
  }
  actors::AttemptLog log = actors::AttemptLog::in(job.attempts);
  log.note_retry();
  return log.bytes();
}

void uncount_failure(BatchFields& batch, const control::JobStatus& job) {
  if (phase_of(job) == JobState::failed) {
    const bool has_attempt = !job.attempts.empty() && !job.attempts.back().is_before_retry;
    batch.use_trouble().tally.note_retry(has_attempt ? job.attempts.back().why : job.why);
  }
  if (--batch.status.failed == 0) {
    batch.status.failure.clear();
  }
}

}  // namespace troupe::node
