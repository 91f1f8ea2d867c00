#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/actor.hpp"
#include "actors/actor_system.hpp"
#include "actors/tagged_outbox.hpp"
#include "jobs/batch/backoff_jobs.hpp"
#include "jobs/batch/batch_fences.hpp"
#include "jobs/batch/batch_fields.hpp"
#include "jobs/batch/job_commands.hpp"
#include "jobs/batch/job_feeder.hpp"
#include "jobs/batch/paged_log.hpp"
#include "jobs/batch/result_readers.hpp"
#include "jobs/batch/submission.hpp"
#include "jobs/batch/submitter.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {

/// The reminder of a batch, for the first of its times: its start, the end of a pause or of
/// start_within, a further word to its followers, and its expiry. A follower sends it when it is
/// over.
struct LookAtBatch {
  TROUPE_MESSAGE(LookAtBatch)
};
/// A timer, while readers wait or the batch waits for its turn.
struct WakeBatchReaders {
  TROUPE_MESSAGE(WakeBatchReaders)
};

/// The actor "system/batch/ID": it delivers the jobs of a client, and keeps their results.
///
/// Only a window of jobs is in its outbox. The others, the results, and the messages of failed jobs
/// lie in the store, each in a PagedLog, and so do most jobs that pause. A job moves from one place
/// to the next in one save, so it has exactly one result.
class BatchActor final : public actors::Actor, public actors::TaggingSender {
 public:
  using Protocol =
      actors::Protocol<control::SubmitBatch, control::ShowBatch, control::ReadBatch,
                       control::CancelBatch, control::RetryBatch, LookAtBatch, WakeBatchReaders,
                       SteerPausedJobs, control::PauseBatch, control::ShowJob, control::SteerJob,
                       control::PlanBatch, control::ReadBatchInOrder, FollowBatch, SubmitOccurrence,
                       BatchNews, control::AcceptBatch, IsRunCancelled, SiftFailures,
                       GiveUpFailingJobs>;
  static constexpr bool restores_on_start = true;

  BatchActor(std::shared_ptr<const BatchFences> fences, std::shared_ptr<BatchTurns> turns);
  /// See SpareMemory.
  static void* operator new(std::size_t bytes);
  static void operator delete(void* memory);

  void on_start() override;
  void on_stop(actors::ExitReason /*reason*/) override { outbox().skip_comparison(); }
  control::BatchSubmitted on(const control::SubmitBatch& part);
  actors::Task<> on(control::PlanBatch m, actors::ReplyTo<control::BatchSubmitted> reply);
  BatchStanding on(const SubmitOccurrence& m);
  BatchStanding on(const FollowBatch& m);
  bool on(const GiveUpFailingJobs& /*unused*/);
  BatchNewsTaken on(const BatchNews& m);
  control::BatchStatus on(const control::ShowBatch& /*unused*/);
  void on(const control::ReadBatch& m, actors::ReplyTo<control::BatchResults> reply);
  void on(const control::ReadBatchInOrder& m, actors::ReplyTo<control::BatchResults> reply);
  control::BatchStatus on(const control::CancelBatch& m);
  control::BatchStatus on(const control::RetryBatch& m);
  control::BatchStatus on(const control::PauseBatch& m);
  control::BatchStatus on(const control::AcceptBatch& m);
  void on(const control::ShowJob& m, actors::ReplyTo<control::JobStatus> reply);
  void on(const control::SteerJob& m, actors::ReplyTo<control::JobSteered> reply);
  void on(const SiftFailures& m, actors::ReplyTo<FailuresSifted> reply);
  void on(const IsRunCancelled& m, actors::ReplyTo<bool> reply);
  void on(const LookAtBatch& /*unused*/);
  void on(const WakeBatchReaders& /*unused*/);
  control::BatchStatus on(const SteerPausedJobs& m);
  void on_paused(std::uint64_t tag, base::ByteView message, const actors::JobPause& pause) override;
  void on_room() override { go_on(); }
  void on_ended(std::uint64_t tag, base::ByteView message, const actors::DeliveryEnd& end) override;

  /// For a view that runs in its turn.
  [[nodiscard]] const BatchFields& fields() const { return fields_; }

 private:
  [[nodiscard]] actors::TaggedOutbox outbox() const { return actors::TaggedOutbox{*this}; }
  [[nodiscard]] actors::DeferredValues& values() const { return outbox().values(); }
  void require(const std::string& to, const std::string& message) const;
  void require_job(std::uint64_t index) const;
  [[nodiscard]] control::BatchStatus status() const;
  void check_for_obstacle();

  [[nodiscard]] Submission::Step check(const control::SubmitBatch& part,
                                       const control::BatchPlan& plan) const;
  actors::Task<std::vector<BatchNews>> follow_all(std::vector<std::string> ids);
  control::BatchSubmitted submit(const control::SubmitBatch& part, const control::BatchPlan& plan,
                                 const std::vector<BatchNews>& before = {});
  void create(const control::SubmitBatch& part, const control::BatchPlan& plan);
  void add_reader(ResultReaders::Reader reader);
  void set_timer();
  void tell_follower(const std::string& follower, const BatchStanding& standing,
                     Followers::OnAnswer take);
  void on_followers_answered();
  void set_reminder();
  void go_on();
  void release_earlier_stages();
  void erase_if_expired();
  void tell_history(base::WallTime ended);
  void tell_cell();

  BatchFields fields_;
  // TROUPE_STATE takes the names of members.
  BatchFields::Status& status_ = fields_.status;
  BatchFields::Terms& terms_ = fields_.terms;
  Submission& submission_ = fields_.submission;
  PagedLog& inputs_ = fields_.inputs;
  PagedLog& results_ = fields_.results;
  PagedLog& failures_ = fields_.failures;
  std::uint64_t& retried_failures_ = fields_.retried_failures;
  std::uint64_t& retried_results_ = fields_.retried_results;
  std::set<std::uint64_t>& retried_tags_ = fields_.retried_tags;
  BackoffJobs::Stored& pauses_ = fields_.pauses;
  JobEnds& ends_ = fields_.ends;
  std::optional<BatchTrouble>& trouble_ = fields_.trouble;
  std::optional<BatchGate>& gate_ = fields_.gate;
  std::optional<Followers::Stored>& followers_ = fields_.followers;
  TROUPE_STATE(status_, terms_, submission_, inputs_, results_, failures_, retried_failures_,
               retried_results_, retried_tags_, pauses_, ends_, trouble_, gate_, followers_)

  const std::shared_ptr<const BatchFences> fences_;
  const std::shared_ptr<BatchTurns> turns_;  ///< shared by the batches of the node
  PartLabels labels_;
  ResultReaders readers_{fields_, [this] { return status(); }};
  JobFeeder feeder_;
  BackoffJobs& backoff_ = feeder_.backoff();
  JobCommands commands_;
  Followers behind_;
  std::optional<base::WallTime> reminded_at_ = base::StateStore::never_due;  ///< empty: unknown
  std::string obstacle_;  ///< why jobs wait or are repeated
  base::TimePoint next_poll_{};
  std::uint64_t begun_at_last_wake_ = 0;  ///< see JobLoad::begun
  /// Set while a batch that has slept through its expiry asks its followers: so many have let it
  /// go. Submits wait in the stash meanwhile.
  std::optional<std::uint64_t> released_by_;
  bool gives_up_ = false;          ///< see GiveUpFailingJobs
  bool awaited_operator_ = false;  ///< at the last change
  bool wakes_readers_ = false;
  bool was_sound_ = true;  ///< when it was loaded
};

}  // namespace troupe::node

// Its dispatch is compiled once, beside its handlers.
extern template const troupe::actors::ActorType&
troupe::actors::actor_type<troupe::node::BatchActor>();
