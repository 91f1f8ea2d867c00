#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "actors/actor.hpp"
#include "actors/tagged_outbox.hpp"
#include "jobs/batch/batch_fields.hpp"
#include "jobs/batch/failure_sifter.hpp"
#include "jobs/batch/job_feeder.hpp"
#include "jobs/batch/job_lookup.hpp"
#include "jobs/batch/job_phase.hpp"

namespace troupe::node {

/// Why the batch would refuse that command. Empty if it would take it.
[[nodiscard]] std::string obstacle_to_retry(const BatchFields& batch);
[[nodiscard]] std::string obstacle_to_accept(const BatchFields& batch);

/// Carries out the cancels and retries of one batch's jobs in each location where a job may lie:
/// the outbox, the inputs in the fields or in pages, the pages of failures, and the BackoffJobs.
///
/// Belongs to the actor's turn. A refused command changes nothing.
class JobCommands {
 public:
  /// The references outlive it. `on_change` follows each change of a single job.
  JobCommands(BatchFields& batch, JobFeeder& feeder, actors::SystemCore& system,
              actors::TaggedOutbox outbox, std::function<void()> on_change)
      : batch_(batch),
        feeder_(feeder),
        system_(system),
        outbox_(outbox),
        on_change_(std::move(on_change)) {}

  /// No effect unless the batch can_be_cancelled().
  void cancel_all();
  /// Throws Refusal if the jobs could never begin.
  void retry_all();
  /// See control::AcceptBatch.
  void accept_failures();
  void steer_stored(const SteerPausedJobs& command);
  /// These may read the store before they reply. steer() and show() require a job of the batch.
  void steer(const control::SteerJob& command, actors::ReplyTo<control::JobSteered> reply);
  void sift(const SiftFailures& command, actors::ReplyTo<FailuresSifted> reply);
  void show(std::uint64_t index, actors::ReplyTo<control::JobStatus> reply);
  void tell_if_cancelled(std::uint64_t index, actors::ReplyTo<bool> reply);

 private:
  using Found = JobLookup::Found;
  /// Gets a job as it is now, and its entry if it is in the outbox. Runs like a handler.
  using TakeJob = std::function<void(const actors::OutboxItem* open, Found found)>;

  void require_retryable() const;
  void find(std::uint64_t index, const TakeJob& take, std::uint32_t tries = 0);
  void check(JobEffect effect, const Found& found, std::uint64_t index) const;
  [[nodiscard]] bool apply(JobEffect effect, const actors::OutboxItem& open);
  void apply(JobEffect effect, const Found& found, std::uint64_t index);
  void renew_ended(const Found& found);

  BatchFields& batch_;
  JobFeeder& feeder_;
  actors::SystemCore& system_;
  actors::TaggedOutbox outbox_;
  const std::function<void()> on_change_;
  /// The store may answer after a restart has replaced this object.
  const std::shared_ptr<void> lifetime_ = std::make_shared<int>();
};

}  // namespace troupe::node
