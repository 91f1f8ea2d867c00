#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/trace_context.hpp"
#include "jobs/batch/arrival_times.hpp"
#include "jobs/batch/backoff_jobs.hpp"
#include "jobs/batch/batch_gate.hpp"
#include "jobs/batch/failure_tally.hpp"
#include "jobs/batch/followers.hpp"
#include "jobs/batch/job_ends.hpp"
#include "jobs/batch/paged_log.hpp"
#include "jobs/batch/sparse_codec.hpp"
#include "jobs/batch/submission.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {

/// A record among the inputs of a batch.
struct PagedJob {
  std::uint64_t index = 0;
  base::Bytes body{};
  TROUPE_MESSAGE(PagedJob, index, body)
};
/// A record among its failures. It also reads a PagedJob, which 0.2.0 has put there.
struct FailedJob {
  std::uint64_t index = 0;
  base::Bytes body{};
  base::Bytes attempts{};                ///< an AttemptLog, which goes on after a retry
  std::optional<std::uint64_t> story{};  ///< the position in the key of its JobStory
  base::Bytes checkpoint{};
  TROUPE_MESSAGE(FailedJob, index, body, attempts, story, checkpoint)
};

/// What most batches never need.
struct BatchTrouble {
  /// For each of `retried`, `cancelled`, and the commands of BackoffJobs. All are in each save.
  static constexpr std::size_t marks_max = 1'000;

  bool is_paused = false;
  FailureTally tally{};
  /// The jobs that were retried one by one: the position of each result, by that of its failure.
  std::map<std::uint64_t, std::uint64_t> retried{};
  /// The indexes of the jobs that were cancelled in a page. They end when that is read.
  std::set<std::uint64_t> cancelled{};
  TROUPE_MESSAGE(BatchTrouble, is_paused, tally, retried, cancelled)
};

/// The span of the request that has created a batch. All its jobs lie below it.
struct BatchTrace {
  std::uint64_t high = 0;
  std::uint64_t low = 0;
  std::uint64_t span = 0;
  std::uint64_t depth = 0;
  TROUPE_MESSAGE(BatchTrace, high, low, span, depth)

  [[nodiscard]] base::TraceContext context() const { return {high, low, span, depth}; }
};

/// The stored fields of a BatchActor. Views read them from the store, without the actor.
struct BatchFields {
  /// It begins with the fields that control::BatchStatus had in 0.2.0. For its flags, see
  /// BatchPhase.
  struct Status {
    std::string id{};
    std::string to{};
    std::string message{};
    std::uint64_t size = 0;
    std::uint64_t replied = 0;
    std::uint64_t failed = 0;
    std::uint64_t running = 0;
    bool is_closed = false;
    bool is_cancelled = false;
    std::string failure{};
    base::WallTime created{};
    std::optional<base::WallTime> expires{};  ///< the end of its retention; see expiry()
    bool is_cut_short = false;
    bool is_accepted = false;
    std::uint32_t depth = 0;  ///< the stages of the longest chain before it
    // A cancel by a filter. These jobs end when their pages are read.
    std::uint64_t cancelled_inputs = 0;   ///< those before this index
    std::uint64_t cancelled_retries = 0;  ///< those before this position among the failures
    // Of the jobs that count in failed_jobs(). 0.3.0 sets neither.
    base::WallTime first_failed{};
    base::WallTime last_failed{};
    base::WallTime retried{};  ///< since then the failed jobs in its pages wait
    /// The stages before it that have told of BatchStanding::is_behind_failure.
    std::set<std::string> stuck_stages{};
    base::WallTime paged{};  ///< no job among its inputs was submitted earlier
    // 0.4.0 has kept none of these up to date.
    ArrivalTimes input_times{};  ///< by index
    ArrivalTimes retry_times{};  ///< by the position among the failures
    /// That position, for the jobs in BatchTrouble::cancelled that await a retry. By index.
    std::map<std::uint64_t, std::uint64_t> marked_retries{};
    bool tells_schedule = false;  ///< see schedule_to_tell()
    BatchTrace trace{};           ///< empty if 0.5.0 has stored the batch
    TROUPE_MESSAGE(Status, id, to, message, size, replied, failed, running, is_closed, is_cancelled,
                   failure, created, expires, is_cut_short, is_accepted, depth, cancelled_inputs,
                   cancelled_retries, first_failed, last_failed, retried, stuck_stages, paged,
                   input_times, retry_times, marked_retries, tells_schedule, trace)

    /// A node before 0.6.0 may have given one job two results.
    [[nodiscard]] std::uint64_t open() const { return size - std::min(size, replied + failed); }
    [[nodiscard]] bool is_over() const { return is_closed && open() == 0; }
  };
  /// The first part, without its messages. A type of its own, because it has another codec.
  struct Terms : control::SubmitBatch {};
  /// Of the end of a job that has failed or was cancelled.
  enum class Standing : std::uint8_t { holds, awaits_retry, is_past };
  enum class Pages : std::uint8_t { inputs, retries };

  /// A stage that has succeeded keeps those before it for those behind it, up to this depth.
  /// Without a bound, no round of an endless loop would ever expire.
  static constexpr std::uint32_t keeping_depth_max = 100;

  Status status{};
  Terms terms{};
  Submission submission{};
  PagedLog inputs{};
  PagedLog results{};
  PagedLog failures{};                 ///< the messages of failed jobs
  std::uint64_t retried_failures = 0;  ///< those before this position wait to run again
  std::uint64_t retried_results = 0;   ///< the failures before this position are not shown
  /// The tags of the cancelled jobs that had not ended at the last retry. They run again.
  std::set<std::uint64_t> retried_tags{};
  BackoffJobs::Stored pauses{};
  JobEnds ends{};
  std::optional<BatchTrouble> trouble{};
  std::optional<BatchGate> gate{};
  std::optional<Followers::Stored> followers{};
  TROUPE_MESSAGE(BatchFields, status, terms, submission, inputs, results, failures,
                 retried_failures, retried_results, retried_tags, pauses, ends, trouble, gate,
                 followers)

  /// Tells the batch from an expired one with the same id, whose values may still be in the store.
  [[nodiscard]] const std::string& incarnation() const { return inputs.name; }
  [[nodiscard]] BatchTrouble& use_trouble() { return trouble ? *trouble : trouble.emplace(); }
  [[nodiscard]] bool is_paused() const { return trouble && trouble->is_paused; }
  /// Whether its plan lets no job begin yet.
  [[nodiscard]] bool is_held() const { return gate && !gate->is_open; }
  [[nodiscard]] bool awaits_start() const { return is_held() && !status.is_cancelled; }
  /// A batch without jobs waits for its start too, or a chain could be passed through it.
  [[nodiscard]] bool is_finished() const { return status.is_over() && !awaits_start(); }
  [[nodiscard]] base::WallTime deadline() const {
    return gate ? gate->deadline() : base::WallTime{};
  }
  /// From then on its jobs could begin.
  [[nodiscard]] base::WallTime waits_since() const {
    return gate ? std::max(status.created, gate->start_time()) : status.created;
  }

  /// The position of the first of the inputs; see BatchGate::hides_inputs.
  [[nodiscard]] std::uint64_t inputs_begin() const {
    return gate && gate->hides_inputs ? 0 : inputs.begin;
  }
  void reveal_inputs();
  [[nodiscard]] std::uint64_t input_jobs() const { return inputs.end - inputs_begin(); }
  /// The jobs from this index on are among the inputs.
  [[nodiscard]] std::uint64_t first_input() const { return status.size - input_jobs(); }
  /// Those, and the failed ones that wait for their retry.
  [[nodiscard]] std::uint64_t paged_jobs() const {
    return input_jobs() + (retried_failures - failures.begin);
  }
  /// The jobs outside of the outbox that have no result.
  [[nodiscard]] std::uint64_t stored_jobs() const;
  /// Those of the paged jobs that are not cancelled.
  [[nodiscard]] std::uint64_t waiting_inputs() const;
  [[nodiscard]] std::uint64_t waiting_retries() const;
  /// For an input, or a job that awaits its retry at this position among the failures.
  [[nodiscard]] bool cancels_paged_job(std::uint64_t index,
                                       std::optional<std::uint64_t> failure) const;
  /// For the same jobs: when one was added, at the latest. So no job seems older than it is.
  [[nodiscard]] base::WallTime added_at(std::uint64_t index, std::optional<std::uint64_t> failure,
                                        base::WallTime now) const;
  /// How many of the waiting jobs came at which times, the oldest first.
  [[nodiscard]] std::vector<std::pair<ArrivalTimes::Span, std::uint64_t>> paged_groups(
      Pages pages, base::WallTime now) const;
  /// Forgets the times of the jobs that have left their pages, and bounds those that are missing.
  void update_times(base::WallTime now);
  /// Those that have failed for good, and about which nobody has decided. No cancelled one counts.
  [[nodiscard]] std::uint64_t failed_jobs() const;
  /// None of these has failed before the first time, or after the second.
  [[nodiscard]] std::pair<base::WallTime, base::WallTime> failure_times() const;
  /// Whether it has failed jobs, and its submitter has given no retention.
  [[nodiscard]] bool awaits_operator() const;
  /// When it is deleted, unless a later stage needs it. Empty while it has work.
  [[nodiscard]] std::optional<base::WallTime> expiry() const;
  [[nodiscard]] bool is_expiring(base::WallTime now) const;
  /// Whether it cannot start until an operator acts on an earlier stage.
  [[nodiscard]] bool is_behind_failure() const;
  /// Whether it lacks its last part, and its submitter has been silent for the whole retention.
  [[nodiscard]] bool is_abandoned(base::WallTime now) const;
  /// See BatchGate::note().
  [[nodiscard]] bool note_news(const BatchNews& news, bool is_over, base::WallTime now);
  /// Whether a job of this batch or of one behind it may still run, also after a retry.
  [[nodiscard]] bool needs_earlier_stages() const;
  /// Without its rounds.
  [[nodiscard]] BatchStanding standing_at(base::WallTime now) const;
  [[nodiscard]] Standing standing_of(std::uint64_t position,
                                     std::optional<std::uint64_t> failure) const;
  /// A success always holds.
  [[nodiscard]] Standing standing_of(const JobEnd& end) const {
    return end.outcome == JobOutcome::succeeded ? Standing::holds
                                                : standing_of(end.position, end.failure);
  }
  /// Without what only the actor knows, and without its failures.
  [[nodiscard]] control::BatchStatus stored_status() const;
  [[nodiscard]] std::vector<control::JobFailures> failure_groups() const;
};

}  // namespace troupe::node

template <>
struct troupe::base::WireCodec<troupe::node::BatchFields::Status>
    : node::SparseCodec<node::BatchFields::Status> {};
template <>
struct troupe::base::WireCodec<troupe::node::BatchFields::Terms>
    : node::SparseCodec<node::BatchFields::Terms> {};
