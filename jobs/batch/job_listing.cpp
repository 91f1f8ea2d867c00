#include "jobs/batch/job_listing.hpp"

#include <algorithm>
#include <utility>

#include "actors/durable/retry.hpp"
#include "jobs/batch/job_status.hpp"

namespace troupe::node {

namespace {

constexpr std::uint64_t ends_a_step = 2'048;
constexpr std::size_t stories_a_step_min = 100;
/// Jobs are stored about in the order of their times, which their runners have told.
constexpr base::Duration end_disorder_max = std::chrono::hours{1};

}  // namespace

bool is_selected_end(const control::WorkFilter& filter, const control::JobStatus& job) {
  if ((!filter.state.empty() && filter.state != job.state) ||
      (filter.since && job.ended && *job.ended < *filter.since) ||
      (filter.until && job.ended && *job.ended > *filter.until)) {
    return false;
  }
  const bool wants_failure = filter.failing || !filter.failure.empty();
  const auto is_wanted = [&](const control::JobAttempt& attempt) {
    const bool has_failed = attempt.outcome != "succeeded" && attempt.outcome != "cancelled";
    return (filter.node.empty() || filter.node == attempt.node) &&
           (!wants_failure || (has_failed && actors::has_failure(attempt.why, filter.failure)));
  };
  const bool is_wanted_anyway = !wants_failure || (phase_of(job) == JobState::failed &&
                                                   actors::has_failure(job.why, filter.failure));
  return (filter.node.empty() && is_wanted_anyway) || std::ranges::any_of(job.attempts, is_wanted);
}

JobListing::JobListing(BatchFields fields, control::WorkFilter filter,
                       std::optional<std::uint64_t> from, std::size_t limit)
    : BatchReading(std::move(fields)), filter_(std::move(filter)), limit_(limit) {
  const bool wants_failure =
      filter_.state == "failed" || filter_.failing || !filter_.failure.empty();
  if (!wants_failure || !has_all_ends()) {
    next_ = std::min(from.value_or(batch().results.end), batch().results.end);
    begin(list_ends());
  } else if (batch().trouble) {
    next_ = from.value_or(0);
    begin(list_stories());
  }
}

void JobListing::offer(control::JobStatus job) {
  if (job.has_ended() && is_selected_end(filter_, job)) {
    hide_contents(job);
    jobs_.push_back(std::move(job));
  }
}

actors::Task<> JobListing::list_stories() {
  for (;;) {
    const Query query{.folder = JobStory::folder(batch().incarnation()),
                      .from = JobStory::folder(batch().incarnation(), next_.value_or(0)),
                      .parts = std::max(limit_ + 1, stories_a_step_min)};
    const Values values = co_await read(query);
    if (values.empty()) {
      next_.reset();
      co_return;
    }
    for (const actors::DeferredValues::Value& value : values) {
      const JobStory story = base::from_wire<JobStory>(value.bytes).value();
      if (jobs_.size() >= limit_) {
        co_return;
      }
      if (is_present(story)) {
        offer(status_of(batch(), story));
      }
      next_ = story.index + 1;
    }
  }
}

actors::Task<> JobListing::list_ends() {
  const control::WorkFilter by_end{
      .state = filter_.state, .since = filter_.since, .until = filter_.until};
  std::vector<JobEnd> unseen;
  const auto keep = [&unseen](JobEnd end) {
    unseen.push_back(std::move(end));
    return true;
  };
  do {
    const std::uint64_t until = next_.value_or(0);
    co_await walk_ends(until - std::min(until, ends_a_step), until, keep);
    if (unseen.empty()) {  // all are listed, or the batch has expired meanwhile
      next_.reset();
      co_return;
    }
    for (; !unseen.empty() && jobs_.size() < limit_; unseen.pop_back()) {
      const JobEnd& end = unseen.back();
      control::JobStatus job = status_of(batch(), end);
      // A FailureSifter moves old failures behind later ends.
      if (end.outcome == JobOutcome::succeeded && filter_.since && job.ended &&
          *job.ended + end_disorder_max < *filter_.since) {
        next_.reset();
        co_return;
      }
      const bool holds = batch().standing_of(end) == BatchFields::Standing::holds;
      if (holds && !end.has_story) {
        offer(std::move(job));
      } else if (holds && is_selected_end(by_end, job)) {
        const std::optional<JobStory> story = co_await read_story(end.index);
        offer(story ? status_of(batch(), *story) : std::move(job));
      }
      next_ = end.position;
    }
  } while (jobs_.size() < limit_ || next_ == 0U);
}

}  // namespace troupe::node
