#include "jobs/admin/job_views.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "actors/state/attempt_log.hpp"
#include "jobs/batch/job_status.hpp"

namespace troupe::node {

std::optional<control::PoolRule> rule_of(const actors::PoolRules& rules, std::string_view pool) {
  const actors::PoolRule rule = rules.of(pool);
  if (rule == actors::PoolRule{}) {
    return std::nullopt;
  }
  return control::PoolRule{std::string{pool}, rule.paused_since, rule.running_max, rule.per_second};
}

std::string rule_text(const control::PoolRule& rule) {
  std::vector<std::string> parts{rule.paused_since ? "paused" : "not paused"};
  if (rule.running_jobs_max) {
    parts.push_back(fmt::format("running_jobs_max {}", *rule.running_jobs_max));
  }
  if (rule.jobs_per_second) {
    parts.push_back(fmt::format("jobs_per_second {}", *rule.jobs_per_second));
  }
  return fmt::format("{}", fmt::join(parts, ", "));
}

control::JobStatus status_of(const actors::FailureNote& note) {
  control::JobStatus job{
      .id = note.id,
      .state = note.shelf == actors::FailureNote::Shelf::cancelled_jobs ? "cancelled" : "failed",
      .to = note.receiver,
      .message = note.message,
      .key = note.key,
      .attempt = note.runs,
      .attempts_max = note.attempts_max,
      .ended = time_at_ms(note.ended_ms),
      .reason = note.reason,
      .why = note.why,
      .code = note.code,
      .input = note.body,
      .is_input_cut = note.is_body_cut};
  set_attempts(job, actors::AttemptLog::in(note.attempts));
  return job;
}

control::JobStatus status_of(const control::WorkRow& row, base::ByteView attempts,
                             base::WallTime now) {
  control::JobStatus job{.id = row.job.empty() ? row.id : row.job,
                         .state = row.state,
                         .to = row.receiver,
                         .message = row.message,
                         .key = row.key,
                         .attempt = row.attempts,
                         .attempts_max = row.attempts_max,
                         .done = row.done,
                         .total = row.total,
                         .is_cancelled = row.is_cancelled,
                         .why = row.failure};
  set_attempts(job, actors::AttemptLog::in(attempts));
  if (row.next_ms > 0) {
    job.next_time = now + std::chrono::milliseconds{row.next_ms};
  }
  if (phase_of(row) == JobState::running) {
    job.node = row.worker.empty() ? row.node : row.worker;
    job.began.reset();
    if (row.running_ms >= 0) {
      job.began = now - std::chrono::milliseconds{row.running_ms};
    }
  }
  return job;
}

control::WorkRow row_of(const control::JobStatus& job, std::string sender, base::WallTime now) {
  constexpr std::chrono::milliseconds ms{1};
  const bool is_running = phase_of(job) == JobState::running;
  const bool has_open_attempt = is_running || phase_of(job) == JobState::succeeded;
  control::WorkRow row{
      .id = job.id,
      .kind = "job",
      .state = job.state,
      .sender = std::move(sender),
      .receiver = job.to,
      .message = job.message,
      .key = job.key,
      .attempts = job.attempt,
      .attempts_max = job.attempts_max,
      .failures = job.attempt - std::min(job.attempt, has_open_attempt ? 1U : 0U),
      .failure = job.why,
      .next_ms = std::max<std::int64_t>((job.next_time.value_or(now) - now) / ms, 0),
      .is_cancelled = job.is_cancelled,
      .done = job.done,
      .total = job.total,
      .job = job.id};
  if (is_running) {
    row.node = job.node;
    row.running_ms = job.began ? std::max<std::int64_t>((now - *job.began) / ms, 0) : -1;
  }
  for (const control::JobAttempt& attempt : job.attempts) {
    if (attempt.outcome != "succeeded" && attempt.outcome != "cancelled") {
      row.failed_on = attempt.node;
    }
  }
  return row;
}

}  // namespace troupe::node
