#include "jobs/batch/job_lookup.hpp"

#include <utility>

#include "base/check.hpp"
#include "jobs/batch/job_status.hpp"

namespace troupe::node {

JobLookup::JobLookup(BatchFields fields, std::uint64_t index)
    : BatchReading(std::move(fields)), index_(index), found_{.job = status_of(batch(), index)} {
  TROUPE_CHECK(index < batch().status.size, "only a job that was submitted is looked up");
  begin(search());
}

bool JobLookup::update(const BatchFields& present) {
  using Standing = BatchFields::Standing;
  using Verb = BackoffJobs::Verb;
  control::JobStatus& job = found_.job;
  if (found_.location == Location::inputs) {
    job.is_cancelled = present.cancels_paged_job(index_, std::nullopt);
    return index_ >= present.first_input();
  }
  if (found_.location == Location::ended) {
    if (found_.position >= batch().results.end) {
      return false;  // it has ended during the search, which so has missed its reply or its message
    }
    job.is_cancelled = !job.has_ended() && present.cancels_paged_job(index_, found_.failure);
    return phase_of(job) == JobState::succeeded ||
           present.standing_of(found_.position, found_.failure) ==
               (job.has_ended() ? Standing::holds : Standing::awaits_retry);
  }
  if (!in_backoff_) {
    return false;
  }
  const std::optional<Verb> verb = present.pauses.verb_for(*in_backoff_);
  job.is_cancelled = present.status.is_cancelled || verb == Verb::cancel;
  if (verb && verb != Verb::shorten) {
    job.next_time.reset();
  }
  // A retry must not go to the location from which a cancel has just taken the job.
  return batch().pauses.verb_for(*in_backoff_) != Verb::cancel ||
         present.results.end == batch().results.end;
}

actors::Task<> JobLookup::search() {
  if (index_ >= batch().first_input()) {
    const std::uint64_t position = batch().inputs_begin() + (index_ - batch().first_input());
    const auto take_input = [this](std::uint64_t /*position*/, base::ByteView record) {
      found_.location = Location::inputs;
      set_input(found_.job, base::from_wire<PagedJob>(record).value().body);
      return false;
    };
    co_await walk(batch().inputs, position, position + 1, take_input);
    co_return;
  }
  const std::optional<JobStory> story = co_await read_story(index_);
  if (!story) {
    co_await find_end();
    co_return;
  }
  found_.job = status_of(batch(), *story);
  found_.position = story->position;
  found_.location = story->outcome ? Location::ended : Location::backoff;
  if (story->outcome == JobOutcome::succeeded) {
    co_await read_result(story->position);
  } else if (story->outcome) {
    co_await read_failure(story->failure);
  } else {
    const Query query{.folder = story->pause_key, .parts = 1, .largest = batch().pauses.largest};
    const Values values = co_await read(query);
    if (!values.empty()) {
      in_backoff_ = base::from_wire<BackoffJobs::Job>(values[0].bytes).value();
      set_input(found_.job, in_backoff_->body);
      found_.job.added = time_at_ms(in_backoff_->pause.added_ms);
    }
  }
}

actors::Task<> JobLookup::find_end() {
  using Standing = BatchFields::Standing;
  std::optional<JobEnd> end;
  const auto inspect = [&](JobEnd each) {
    if (each.index == index_ && batch().standing_of(each) != Standing::is_past) {
      end = std::move(each);
    }
    return !end;
  };
  co_await walk_ends(first_position_of(index_), batch().results.end, inspect);
  if (!end) {
    co_return;
  }
  found_.location = Location::ended;
  found_.position = end->position;
  if (batch().standing_of(*end) == Standing::holds) {
    found_.job = status_of(batch(), *end);
    co_await read_result(end->position);
  }
  if (end->outcome != JobOutcome::succeeded) {
    co_await read_failure(end->failure);
  }
}

actors::Task<> JobLookup::read_result(std::uint64_t position) {
  const auto take_result = [this](std::uint64_t /*position*/, base::ByteView record) {
    auto result = base::from_wire<control::BatchResult>(record).value();
    control::JobStatus& job = found_.job;
    // Both together must fit into one message.
    if (result.reply.size() + 2 * JobStory::bytes_max > control::batch_value_bytes_max) {
      job.omitted_attempts += static_cast<std::uint32_t>(std::exchange(job.attempts, {}).size());
    }
    job.reply = std::move(result.reply);
    job.reason = std::move(result.reason);
    job.why = std::move(result.why);
    job.code = result.code;
    return false;
  };
  co_await walk(batch().results, position, position + 1, take_result);
}

/// 0.2.0 has not noted where the message of a failed job is. Its last one is behind all retries.
actors::Task<> JobLookup::read_failure(std::optional<std::uint64_t> failure) {
  const auto inspect = [this](std::uint64_t position, base::ByteView record) {
    FailedJob failed = base::from_wire<FailedJob>(record).value();
    if (failed.index != index_ ||
        (batch().trouble && batch().trouble->retried.contains(position))) {
      return true;
    }
    set_input(found_.job, failed.body);
    found_.failure = position;
    found_.record = std::move(failed);
    return false;
  };
  const std::uint64_t until = failure ? *failure + 1 : batch().failures.end;
  co_await walk(batch().failures, failure.value_or(batch().retried_failures), until, inspect);
}

}  // namespace troupe::node
