#include "jobs/batch/job_commands.hpp"

#include <fmt/format.h>

#include "actors/actor_system.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "jobs/batch/batch_phase.hpp"
#include "jobs/batch/end_recorder.hpp"
#include "jobs/batch/job_status.hpp"

namespace troupe::node {

namespace {

/// A job that moves during so many searches is shown as waiting.
constexpr std::uint32_t job_lookups_max = 4;

void check_room_for_mark(std::size_t marks, const char* what_else) {
  if (marks >= BatchTrouble::marks_max) {
    throw actors::Refusal{fmt::format("{} jobs of this batch were steered one by one: {}",
                                      BatchTrouble::marks_max, what_else),
                          base::Errc::limit_exceeded};
  }
}

BackoffJobs::Verb backoff_verb_of(JobEffect effect) {
  if (effect == JobEffect::cancel) {
    return BackoffJobs::Verb::cancel;
  }
  return effect == JobEffect::renew ? BackoffJobs::Verb::renew : BackoffJobs::Verb::resume;
}

}  // namespace

std::string obstacle_to_retry(const BatchFields& batch) {
  const auto id =
      batch.gate ? batch.gate->first_batch(BatchStanding::State::expired) : std::nullopt;
  return id ? fmt::format(
                  "it would wait for ever, because the batch '{}' before it has expired without "
                  "success: submit both anew",
                  *id)
            : "";
}

std::string obstacle_to_accept(const BatchFields& batch) {
  const BatchFields::Status& status = batch.status;
  std::string obstacle;
  if (batch.is_held()) {
    // Or an accepted stage would let its followers pass the stages before it.
    obstacle = "has not started: accept the stage in which jobs have failed";
  } else if (!status.is_closed || status.is_cut_short) {
    obstacle = "lacks jobs, because its submit has not ended: repeat that submit first";
  } else if (status.open() > 0) {
    obstacle = fmt::format("has jobs that have not ended ({}): wait for them, or cancel them",
                           status.open());
  }
  return obstacle.empty() ? "" : fmt::format("the batch '{}' {}", status.id, obstacle);
}

void JobCommands::require_retryable() const {
  if (const std::string obstacle = obstacle_to_retry(batch_); !obstacle.empty()) {
    throw actors::Refusal{obstacle, base::Errc::invalid_argument};
  }
}

// Many jobs. The JobFeeder applies these commands to each job that it reads.

void JobCommands::cancel_all() {
  if (!can_be_cancelled(batch_)) {
    return;
  }
  cancel_batch(batch_);
  batch_.retried_tags.clear();
  feeder_.backoff().give_command({.verb = BackoffJobs::Verb::cancel});
  outbox_.table().cancel(base::fnv1a(batch_.status.message), batch_.terms.key);
}

void JobCommands::retry_all() {
  require_retryable();
  batch_.failures.flush(outbox_.values());
  const base::WallTime now = system_.clock().wall_now();
  batch_.update_times(now);
  if (batch_.waiting_retries() == 0) {
    batch_.status.retried = now;
  }
  if (batch_.retried_failures < batch_.failures.end) {
    const std::int64_t now_ms = ms_since_1970(now);
    batch_.status.retry_times.add({batch_.failures.end, now_ms, now_ms});
  }
  batch_.retried_failures = batch_.failures.end;
  batch_.retried_results = batch_.results.end;
  // A retry also covers the cancelled jobs that have no result yet, in each location.
  batch_.retried_tags = outbox_.cancelled();
  feeder_.backoff().revoke_cancels();
  // A retry of failed jobs must not release held jobs, whose last attempt a bad site could get.
  if (batch_.status.failed == 0 && batch_.retried_tags.empty()) {
    outbox_.release_held();
  }
  batch_.status.cancelled_inputs = batch_.status.cancelled_retries = 0;
  if (batch_.trouble) {
    batch_.trouble->cancelled.clear();
    batch_.trouble->tally.note_retry_of_all();
  }
  batch_.status.failed = 0;
  batch_.status.failure.clear();
  revive_batch(batch_);
}

void JobCommands::sift(const SiftFailures& command, actors::ReplyTo<FailuresSifted> reply) {
  // A cancel or an accept between two steps is the later decision.
  if (batch_.failed_jobs() == 0 ||
      batch_.retried_failures >= std::min(command.until, batch_.failures.end)) {
    reply.send({.is_done = true});
    return;
  }
  if (batch_.failures.begin < batch_.retried_failures) {
    reply.refuse("a retry of the whole batch has not reached all its jobs yet",
                 base::Errc::unavailable);
    return;
  }
  batch_.failures.flush(outbox_.values());
  const auto held = std::make_shared<actors::ReplyTo<FailuresSifted>>(std::move(reply));
  const auto sifter = std::make_shared<FailureSifter>(batch_, command);
  BatchReading::serve(sifter, outbox_.values(), lifetime_, [this, held, sifter] {
    try {
      require_retryable();
      const FailuresSifted sifted =
          sifter->apply(batch_, outbox_.values(), feeder_.backoff(), system_.clock().wall_now());
      on_change_();
      held->send(sifted);
    } catch (const actors::Refusal& refusal) {
      held->fail(refusal.error());
    }
  });
}

void JobCommands::accept_failures() {
  if (const std::string obstacle = obstacle_to_accept(batch_); !obstacle.empty()) {
    throw actors::Refusal{obstacle};
  }
  if (!has_succeeded(batch_)) {
    accept_batch(batch_);
  }
}

void JobCommands::steer_stored(const SteerPausedJobs& command) {
  feeder_.backoff().give_command(command.for_backoff_jobs(), command.backoff_until);
  if (!command.cancels || !command.with_paged_jobs) {
    return;
  }
  BatchFields::Status& status = batch_.status;
  const auto extend = [](std::uint64_t& cancelled, std::optional<std::uint64_t> until,
                         std::uint64_t end) {
    cancelled = std::max(cancelled, std::min(until.value_or(end), end));
  };
  extend(status.cancelled_inputs, command.inputs_until, status.size);
  extend(status.cancelled_retries, command.retries_until, batch_.retried_failures);
  if (!batch_.trouble) {
    return;
  }
  // A job that was cancelled by itself must not count twice. One behind the bounds keeps its mark.
  std::erase_if(batch_.trouble->cancelled, [&](std::uint64_t index) {
    if (index >= batch_.first_input()) {
      return index < status.cancelled_inputs;
    }
    const auto at = status.marked_retries.find(index);
    return at != status.marked_retries.end() && at->second >= batch_.failures.begin
               ? at->second < status.cancelled_retries
               : status.cancelled_retries == batch_.retried_failures;
  });
}

// Single jobs.

void JobCommands::find(std::uint64_t index, const TakeJob& take, std::uint32_t tries) {
  if (const actors::OutboxItem* const open = outbox_.find(index + 1)) {
    take(open, {.job = status_of(batch_, *open, outbox_.jobs(), system_.clock())});
  } else if (tries >= job_lookups_max) {
    take(nullptr, {.job = status_of(batch_, index)});
  } else {
    const auto lookup = std::make_shared<JobLookup>(batch_, index);
    BatchReading::serve(lookup, outbox_.values(), lifetime_, [this, lookup, index, take, tries] {
      // Other commands and the feeder have gone on during the reads.
      if (outbox_.find(index + 1) != nullptr || !lookup->update(batch_)) {
        find(index, take, tries + 1);
      } else {
        take(nullptr, lookup->take_found());
      }
    });
  }
}

void JobCommands::show(std::uint64_t index, actors::ReplyTo<control::JobStatus> reply) {
  const auto held = std::make_shared<actors::ReplyTo<control::JobStatus>>(std::move(reply));
  find(index, [this, held, index](const actors::OutboxItem* /*open*/, Found found) {
    note_plan(batch_, found.job);
    if (!found.job.added && !found.job.has_ended()) {
      found.job.added = batch_.added_at(index, found.failure, system_.clock().wall_now());
    }
    if (batch_.is_paused() || system_.runs().rules().is_paused(batch_.status.to)) {
      note_pause(found.job);
    }
    held->send(std::move(found.job));
  });
}

void JobCommands::tell_if_cancelled(std::uint64_t index, actors::ReplyTo<bool> reply) {
  if (index >= batch_.status.size) {
    reply.send(false);
    return;
  }
  const auto held = std::make_shared<actors::ReplyTo<bool>>(std::move(reply));
  find(index, [held](const actors::OutboxItem* open, const Found& found) {
    // A retry is for the next run. The one that is being stopped may have only half of its list.
    held->send(open != nullptr ? open->entry.content.is_recalled : is_cancelled(found.job));
  });
}

void JobCommands::steer(const control::SteerJob& command,
                        actors::ReplyTo<control::JobSteered> reply) {
  const auto held = std::make_shared<actors::ReplyTo<control::JobSteered>>(std::move(reply));
  find(command.index, [this, held, command](const actors::OutboxItem* open, Found found) {
    note_plan(batch_, found.job);
    JobEffect effect =
        effect_of(command.cancels ? JobCommand::cancel : JobCommand::retry, found.job);
    if (effect == JobEffect::none && !command.cancels && open != nullptr &&
        outbox_.jobs().is_held(*open)) {
      effect = JobEffect::resume;
    }
    bool is_changed = effect != JobEffect::none;
    try {
      check(effect, found, command.index);
      if (is_changed && !command.is_dry_run) {
        if (open != nullptr) {
          is_changed = apply(effect, *open);
        } else {
          apply(effect, found, command.index);
        }
        on_change_();
      }
    } catch (const actors::Refusal& refusal) {
      held->fail(refusal.error());
      return;
    }
    hide_contents(found.job);
    held->send({std::move(found.job), is_changed});
  });
}

void JobCommands::check(JobEffect effect, const Found& found, std::uint64_t index) const {
  if (effect != JobEffect::renew) {
    return;
  }
  // A cancel of many jobs cannot leave one out. It needs no worker, so it is soon over.
  const bool is_among_many =
      found.location == JobLookup::Location::inputs
          ? index < batch_.status.cancelled_inputs
          : found.failure && *found.failure < batch_.status.cancelled_retries;
  if (is_among_many || (phase_of(batch_) == BatchPhase::cancelled && batch_.stored_jobs() > 0)) {
    throw actors::Refusal{"the batch is being cancelled: try again when it is over",
                          base::Errc::unavailable};
  }
  require_retryable();
}

/// Returns false if nothing has changed.
bool JobCommands::apply(JobEffect effect, const actors::OutboxItem& open) {
  const std::uint64_t tag = open.entry.terms.tag;
  if (effect == JobEffect::resume) {
    return outbox_.table().retry(open.key());
  }
  if (effect == JobEffect::cancel) {
    return batch_.retried_tags.erase(tag) > 0 ||
           (!open.entry.content.is_recalled && outbox_.table().cancel(open.key()));
  }
  // Its run is being stopped, and the next one must not begin beside it.
  batch_.retried_tags.insert(tag);
  revive_batch(batch_);
  return true;
}

void JobCommands::apply(JobEffect effect, const Found& found, std::uint64_t index) {
  if (found.location == JobLookup::Location::unknown) {
    throw actors::Refusal{"the job is on its way between the store and a worker: try again",
                          base::Errc::unavailable};
  }
  if (found.location == JobLookup::Location::backoff) {
    check_room_for_mark(batch_.pauses.orders.size(), "wait until it has got to them");
    feeder_.backoff().give_command({.verb = backoff_verb_of(effect), .index = index});
  } else if (found.job.has_ended()) {
    renew_ended(found);
  } else if (effect == JobEffect::cancel) {
    check_room_for_mark(batch_.trouble ? batch_.trouble->cancelled.size() : 0,
                        "cancel the whole batch");
    batch_.use_trouble().cancelled.insert(index);
    if (found.failure) {
      batch_.status.marked_retries[index] = *found.failure;
    }
  } else {
    batch_.use_trouble().cancelled.erase(index);
    batch_.status.marked_retries.erase(index);
  }
}

void JobCommands::renew_ended(const Found& found) {
  if (!found.failure) {
    throw actors::Refusal{"the store lacks the message of this job", base::Errc::malformed};
  }
  check_room_for_mark(batch_.trouble ? batch_.trouble->retried.size() : 0, "retry the whole batch");
  batch_.use_trouble().retried[*found.failure] = found.position;
  uncount_failure(batch_, found.job);
  revive_batch(batch_);
  feeder_.give_anew(found.record, found.record.body);
}

}  // namespace troupe::node
