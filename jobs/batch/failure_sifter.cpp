#include "jobs/batch/failure_sifter.hpp"

#include <utility>

#include "base/check.hpp"
#include "base/text/characters.hpp"
#include "jobs/batch/end_recorder.hpp"
#include "jobs/batch/job_listing.hpp"
#include "jobs/batch/job_status.hpp"

namespace troupe::node {

namespace {

/// A page has a few jobs, and each of them costs a read.
constexpr std::size_t sifted_pages_max = 64;

}  // namespace

FailureSifter::FailureSifter(BatchFields fields, SiftFailures command)
    : BatchReading(std::move(fields)), command_(std::move(command)) {
  begin(read_jobs());
}

actors::Task<> FailureSifter::read_jobs() {
  const PagedLog& log = batch().failures;
  TROUPE_CHECK(log.begin == batch().retried_failures && log.begin < log.end && log.paged == log.end,
               "only whole pages of failures that hold are sifted");
  const Query query = log.query(log.begin, sifted_pages_max);
  Values values = co_await read(query);
  for (PagedLog::Page& page : PagedLog::pages_in(std::move(values))) {
    if (!pages_.empty() && pages_.back().end >= command_.until) {
      break;
    }
    for (const base::ByteView record : page.records()) {
      jobs_.push_back({base::from_wire<FailedJob>(record).value()});
    }
    pages_.push_back(std::move(page));
  }
  const auto keep = [&](JobEnd end) {
    if (ends_found_ < jobs_.size() && end.failure == log.begin + ends_found_) {
      jobs_[ends_found_++].end = std::move(end);
    }
    return ends_found_ < jobs_.size();
  };
  co_await walk_ends(batch().retried_results, batch().results.end, keep);
  for (Job& job : jobs_) {
    if (job.end.has_story) {
      job.story = co_await read_story(job.end.index);
    }
  }
}

FailuresSifted FailureSifter::apply(BatchFields& present, actors::DeferredValues& values,
                                    BackoffJobs& backoff, base::WallTime now) {
  std::uint64_t failure = batch().failures.begin;
  if (present.retried_failures != failure || present.failed_jobs() == 0) {
    return {};
  }
  if (jobs_.empty() || ends_found_ < jobs_.size()) {
    throw actors::Refusal{"the store lacks the history of its jobs: retry the whole batch",
                          base::Errc::malformed};
  }
  FailuresSifted sifted;
  BatchTrouble& trouble = present.use_trouble();
  present.retried_results = jobs_.back().end.position + 1;
  for (Job& job : jobs_) {
    // A job that was retried by itself has left already, and must not run twice (G19).
    if (trouble.retried.erase(failure++) > 0) {
      continue;
    }
    const control::JobStatus status =
        job.story ? status_of(batch(), *job.story) : status_of(batch(), job.end);
    const bool has_failed = job.end.outcome == JobOutcome::failed;
    sifted.seen += has_failed ? 1 : 0;
    if (!has_failed || !is_selected_end(command_.filter, status)) {
      move_to_end(present, values, std::move(job));
      continue;
    }
    ++sifted.retried;
    uncount_failure(present, status);
    actors::JobPause start{.added_ms = ms_since_1970(now),
                           .setbacks = {.attempts = record_retry(present, values, job.record),
                                        .checkpoint = std::move(job.record.checkpoint)}};
    start.retry.not_before = std::chrono::floor<std::chrono::milliseconds>(now);
    backoff.add(values, {job.record.index, std::move(job.record.body), std::move(start)});
  }
  for (const PagedLog::Page& page : pages_) {
    present.failures.pop(values, page);
  }
  present.retried_failures = present.failures.begin;
  sifted.is_done = present.retried_failures >= command_.until;
  return sifted;
}

void FailureSifter::move_to_end(BatchFields& present, actors::DeferredValues& values, Job job) {
  JobEnd& end = job.end;
  const std::uint64_t before = std::exchange(end.position, present.results.end);
  end.failure = present.failures.end;
  const auto reason = end.outcome == JobOutcome::cancelled
                          ? actors::Undelivered::Reason::cancelled
                          : actors::Undelivered::Reason::attempts_used;
  control::BatchResult result{.position = end.position,
                              .index = end.index,
                              .reason = std::string{to_string(reason)},
                              .why = status_of(present, end).why};
  if (job.story) {
    JobStory& story = *job.story;
    result.reason = story.reason;
    result.why = story.why;
    result.code = story.code;
    job.record.story = story.position = end.position;
    story.failure = end.failure;
    values.remove(JobStory::key_of_end(present.incarnation(), end.index, before),
                  JobStory::bytes_max);
    values.put(JobStory::key_of_end(present.incarnation(), end.index, end.position),
               base::to_wire(story));
  }
  if (end.outcome == JobOutcome::failed) {  // the last failure may be among the retried ones
    present.status.failure = base::abridged(result.why, last_failure_bytes_max);
  }
  present.results.append(values, base::to_wire(result));
  present.ends.append(values, present.incarnation(), end);
  present.failures.append(values, base::to_wire(job.record));
}

}  // namespace troupe::node
