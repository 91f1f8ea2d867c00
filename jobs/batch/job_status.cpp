#include "jobs/batch/job_status.hpp"

#include <algorithm>

#include "actors/durable/outbox.hpp"
#include "actors/state/attempt_log.hpp"
#include "actors/state/job_id.hpp"
#include "actors/state/large_body.hpp"
#include "actors/state/work_phase.hpp"
#include "base/text/output_text.hpp"

namespace troupe::node {

std::vector<control::JobAttempt> attempts_of(const actors::AttemptLog& log, bool is_schedule) {
  std::vector<control::JobAttempt> all;
  for (const actors::PastAttempt& past : log.kept) {
    control::JobAttempt& shown = all.emplace_back();
    shown = {.number = past.number,
             .outcome = std::string{to_string(past.end)},
             .node = past.node,
             .ended = time_at_ms(past.ended_ms),
             .why = past.why,
             .output = base::text_of_output(past.output, true).text,
             .is_before_retry = past.has_operator && !is_schedule,
             .is_run_by_operator = past.has_operator && is_schedule};
    if (past.ran_ms >= 0) {
      shown.began = time_at_ms(past.ended_ms - past.ran_ms);
    }
    if (is_schedule) {
      shown.due = time_at_ms(past.due_ms);
    }
  }
  return all;
}

void set_attempts(control::JobStatus& job, const actors::AttemptLog& log) {
  job.attempts = attempts_of(log);
  job.omitted_attempts = log.omitted;
  if (!job.attempts.empty()) {
    job.node = job.attempts.back().node;
    job.began = job.attempts.back().began;
  }
}

void set_input(control::JobStatus& job, base::ByteView body) {
  job.is_input_cut = actors::LargeBody::is_wrapped_in(body) || body.size() > shown_input_bytes_max;
  job.input = body.size() > shown_input_bytes_max ? actors::LargeBody::of(body, false).head
                                                  : actors::LargeBody::readable_part(body);
}

void hide_contents(control::JobStatus& job) {
  job.input = job.reply = base::Bytes{};
  job.is_input_cut = false;
  for (control::JobAttempt& attempt : job.attempts) {
    attempt.output.clear();
  }
}

void note_pause(control::JobStatus& job) {
  if (is_queued(phase_of(job))) {
    job.state = to_string(JobState::paused);
  }
}

void note_plan(const BatchFields& batch, control::JobStatus& job) {
  if (!batch.gate || batch.gate->is_open || phase_of(job) != JobState::waiting) {
    return;
  }
  job.state = batch.gate->state();
  job.why = batch.gate->obstacle();
  if (!batch.gate->is_blocked()) {
    job.next_time = batch.gate->time;
  }
}

void note_batch(const BatchFields& batch, std::uint64_t tag, base::WallTime now,
                control::WorkRow& row) {
  if (batch.gate) {  // a job may have been retried before the start
    row.age_ms = std::clamp<std::int64_t>(
        (now - batch.waits_since()) / std::chrono::milliseconds{1}, 0, row.age_ms);
  }
  row.is_batch_paused = batch.is_paused();
  row.is_cancelled = row.is_cancelled && !batch.retried_tags.contains(tag);
  if (batch.gate && batch.is_held() && phase_of(row) == JobState::waiting) {
    row.state = batch.gate->state();
    row.age_ms = 0;
  }
}

control::JobStatus status_of(const BatchFields& batch, std::uint64_t index) {
  const bool is_marked = batch.trouble && batch.trouble->cancelled.contains(index);
  return {.id = actors::BatchJobId{batch.status.id, index}.text(),
          .state = "waiting",
          .to = batch.status.to,
          .message = batch.status.message,
          .key = batch.terms.key,
          .attempts_max = batch.terms.attempts,
          .is_cancelled = batch.status.is_cancelled || is_marked,
          .batch_created = batch.status.created};
}

control::JobStatus status_of(const BatchFields& batch, const JobEnd& end) {
  control::JobStatus job = status_of(batch, end.index);
  job.state = to_string(end.outcome);
  job.is_cancelled = false;
  if (end.outcome == JobOutcome::cancelled) {
    job.reason = to_string(actors::Undelivered::Reason::cancelled);
    job.why = "it was cancelled";
  }
  if (!end.ended_ms) {
    return job;
  }
  const std::int64_t ended_ms = ms_since_1970(batch.status.created) + *end.ended_ms;
  job.ended = time_at_ms(ended_ms);
  if (end.outcome == JobOutcome::succeeded && !end.has_story) {
    job.attempt = 1;
    actors::AttemptLog log;
    log.add({.number = 1, .ended_ms = ended_ms, .ran_ms = end.ran_ms, .node = end.node});
    set_attempts(job, log);
  }
  return job;
}

control::JobStatus status_of(const BatchFields& batch, const JobStory& story) {
  control::JobStatus job = status_of(batch, story.index);
  actors::AttemptLog log = actors::AttemptLog::in(story.attempts);
  job.why = story.why;
  if (!story.outcome) {
    job.state = to_string(story.is_failing ? JobState::failing : JobState::waiting);
    job.attempt = story.runs;
    job.next_time = story.time;
  } else if (*story.outcome != JobOutcome::succeeded &&
             batch.standing_of(story.position, story.failure) != BatchFields::Standing::holds) {
    log.note_retry();
    job.why.clear();  // as it is once the job has reached the outbox
  } else {
    job.state = to_string(*story.outcome);
    job.attempt = story.runs;
    job.ended = story.time;
    job.is_cancelled = false;
    job.reason = story.reason;
    job.code = story.code;
  }
  set_attempts(job, log);
  return job;
}

control::JobStatus status_of(const BatchFields& batch, const actors::OutboxItem& open,
                             const actors::Jobs& jobs, const base::Clock& clock) {
  const actors::OutboxEntry& entry = open.entry;
  const base::WallTime now = clock.wall_now();
  control::JobStatus job = status_of(batch, entry.terms.tag - 1);
  set_attempts(job, actors::AttemptLog::in(entry.setbacks.attempts));
  set_input(job, entry.content.body);
  job.attempt = entry.runs;
  job.added = std::max(time_at_ms(entry.added_ms), batch.waits_since());
  job.checkpoint_bytes = entry.setbacks.checkpoint.size();
  job.is_cancelled = entry.content.is_recalled && !batch.retried_tags.contains(entry.terms.tag);
  const std::string_view offer_failure = jobs.offer_failure(open);
  job.why = offer_failure.empty() ? entry.retry.reason : std::string{offer_failure};
  if (!actors::is_at_worker(entry)) {
    const bool is_failing = actors::work_state_of(entry) == JobState::failing;
    job.state = to_string(is_failing ? JobState::failing : JobState::waiting);
    if (entry.retry.not_before > now) {
      job.next_time = entry.retry.not_before;
    }
    return job;
  }
  job.state = to_string(JobState::running);
  job.began.reset();
  if (open.running_since != base::time_never) {
    job.began = now - std::max(clock.now() - open.running_since, {});
  }
  const actors::ActorAddress runner = entry.runner.address();
  const actors::RunDetails* const told = jobs.details(open);
  const actors::RunDetails details = told != nullptr ? *told : actors::RunDetails{};
  job.node = runner.name.empty() ? runner.node.name : std::string{details.worker()};
  job.done = details.done;
  job.total = details.total;
  return job;
}

}  // namespace troupe::node
