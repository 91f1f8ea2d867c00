#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/wire/message.hpp"
#include "protocol/job_options.hpp"

// The messages of a batch, which is the stored actor "system/batch/ID", and those of a schedule,
// which is "system/schedule/NAME".
//
// Those that begin with `to` and `message` need the rights of an ask to that pool with that
// message. A key without patterns may leave both empty, except where it submits. Each is refused
// with not_found if there is no such batch or schedule, and with already_exists if the two do not
// fit it.

namespace troupe::node::control {

inline constexpr const char* batch_prefix = "system/batch/";
inline constexpr const char* batch_pattern = "system/batch/*";
inline constexpr std::size_t batch_id_bytes_max = 242;
/// For one message, and for one reply.
inline constexpr std::size_t batch_value_bytes_max = (std::size_t{16} << 20U) - 4'096;
/// A client ends a part before it has more messages or bytes, unless it has only one message.
inline constexpr std::size_t batch_part_messages = 10'000;
inline constexpr std::size_t batch_part_bytes = std::size_t{1} << 20U;
inline constexpr base::Duration batch_retention_default = std::chrono::hours{24};
/// For a batch with failed jobs, if its submitter has given no retention.
inline constexpr base::Duration failed_batch_retention = std::chrono::days{30};
/// For BatchPlan::after: so many ids, of so many bytes together.
inline constexpr std::size_t batch_after_max = 10'000;
inline constexpr std::size_t batch_after_bytes_max = std::size_t{256} << 10U;

inline constexpr const char* schedule_prefix = "system/schedule/";
inline constexpr const char* schedule_pattern = "system/schedule/*";
inline constexpr std::size_t schedule_name_bytes_max = 200;
/// For the messages of one schedule together.
inline constexpr std::size_t schedule_bytes_max = std::size_t{512} << 10U;
inline constexpr base::Duration schedule_retention_default = std::chrono::days{7};

/// Whether a batch or a schedule has this name. The body of a message to it names its pool.
[[nodiscard]] inline bool is_batch_or_schedule(std::string_view name) {
  return name.starts_with(batch_prefix) || name.starts_with(schedule_prefix);
}

struct NodeFailures {
  std::string node{};  ///< see JobAttempt. Empty: unknown, or all further ones
  std::uint64_t count = 0;
  TROUPE_MESSAGE(NodeFailures, node, count)
};
/// The failures of ended jobs whose texts differ only in their numbers.
struct JobFailures {
  std::string to{};
  std::string message{};  ///< its type
  std::string text{};     ///< with "#" for each number, unless all have had the same text
  std::string example{};
  std::string job{};                  ///< the id of the example
  std::uint64_t attempts = 0;         ///< that have failed so, of those that their jobs remember
  std::uint64_t jobs = 0;             ///< that have failed for good with it
  std::vector<NodeFailures> nodes{};  ///< the attempts by node, the most first
  base::WallTime last{};
  TROUPE_MESSAGE(JobFailures, to, message, text, example, job, attempts, jobs, nodes, last)
};

/// When the jobs of a batch may begin, and how many at a time. Each time is up to 10 years.
struct BatchPlan {
  base::Duration delay{};                    ///< from its first submit
  std::optional<base::WallTime> start_at{};  ///< instead of a delay
  /// A job that has not begun so long after the batch's start ends as "not_started". 0: no limit.
  base::Duration start_within{};
  std::uint32_t running_max = 0;  ///< 0: no limit
  /// The ids of batches that exist. It starts when all of their jobs have replied.
  std::vector<std::string> after{};

  bool operator==(const BatchPlan&) const = default;
  TROUPE_MESSAGE(BatchPlan, delay, start_at, start_within, running_max, after)
};
struct AwaitedBatch {
  std::string id{};
  /// working, failed (one of its jobs has), cancelled, or expired
  std::string state{};
  TROUPE_MESSAGE(AwaitedBatch, id, state)
};
/// How far a batch has got with its BatchPlan.
struct BatchStart {
  /// blocked (it waits for other batches), scheduled (only for its time), or started. A batch that
  /// was cancelled before its start keeps one of the first two.
  std::string state{};
  std::optional<base::WallTime> time{};      ///< of its delay; once it has started, of that
  std::optional<base::WallTime> deadline{};  ///< the end of `start_within`, once that is known
  std::uint32_t running_max = 0;
  std::uint64_t awaited_count = 0;      ///< the batches before it that have not succeeded
  std::vector<AwaitedBatch> awaited{};  ///< up to 20 of them, those first that need a person
  TROUPE_MESSAGE(BatchStart, state, time, deadline, running_max, awaited_count, awaited)
};

struct BatchStatus {
  std::string id{};
  std::string to{};
  std::string message{};   ///< its type
  std::uint64_t size = 0;  ///< the jobs that are stored
  std::uint64_t replied = 0;
  std::uint64_t failed = 0;   ///< also the cancelled ones, but not those that were retried
  std::uint64_t running = 0;  ///< always 0 in a BatchList
  bool is_closed = false;     ///< no further job is submitted
  bool is_cancelled = false;
  std::string failure{};  ///< for a person: what holds up jobs now, or else the last one
  base::WallTime created{};
  std::optional<base::WallTime> expires{};  ///< empty while it has work
  bool is_paused = false;                   ///< see PauseBatch
  /// The sums of what its running jobs have told JobContext::progress(), some seconds ago at most.
  /// Always 0 in a BatchList.
  std::uint64_t progress_done = 0;
  std::uint64_t progress_total = 0;
  /// Only for ShowBatch and in a BatchList: up to 17 groups, the largest first.
  std::vector<JobFailures> failures{};
  std::optional<BatchStart> start{};  ///< only if it has a BatchPlan
  /// It was cancelled before its last part came. No batch behind it begins until that is submitted.
  bool is_cut_short = false;
  bool is_accepted = false;  ///< see AcceptBatch
  /// A batch or a schedule has ever waited for it. Also true if a node of 0.6.0 does not tell.
  bool is_followed = true;

  [[nodiscard]] std::uint64_t ended() const { return replied + failed; }
  [[nodiscard]] bool is_over() const { return is_closed && ended() >= size; }
  TROUPE_MESSAGE(BatchStatus, id, to, message, size, replied, failed, running, is_closed,
                 is_cancelled, failure, created, expires, is_paused, progress_done, progress_total,
                 failures, start, is_cut_short, is_accepted, is_followed)
};

struct BatchSubmitted {
  std::string next{};  ///< `after` for the next part
  BatchStatus status{};
  bool knows_labels = false;  ///< see SubmitBatch::label
  bool was_over = false;      ///< before this part came, so no job runs for it
  TROUPE_MESSAGE(BatchSubmitted, next, status, knows_labels, was_over)
};
/// One part of a batch's jobs, which are stored when the reply comes, and begin at once. The parts
/// may be sent again from the first one on, and may then be cut differently. If the messages differ
/// from the stored ones, a part is refused with already_exists before any job is added. So is a
/// first part with other options. Refused with invalid_argument or limit_exceeded for bad input.
struct SubmitBatch {
  using Reply = BatchSubmitted;
  static constexpr bool idempotent = true;
  std::string to{};
  std::string message{};
  std::vector<base::Bytes> messages{};  ///< each a MessagePack map by field name
  std::string after{};                  ///< empty for the first part
  bool is_last = true;
  // See set_job_options().
  std::uint32_t attempts = 0;
  base::Duration backoff = std::chrono::seconds{1};
  base::Duration timeout{};
  int priority = 0;
  std::string key{};  ///< empty: the batch's id
  /// How long it stays after its last job has ended. From 1 s to 10 years. While the batch is open,
  /// each part begins this time anew, also one without messages.
  base::Duration retention = batch_retention_default;
  /// A compiler has checked the messages. So they wait for workers that cannot read them yet,
  /// and are not refused.
  bool is_typed = false;
  /// A unique text of up to 64 bytes. The next part need not wait for this one's reply: its `after`
  /// may be "@" and this text. If that part fails in any way, send it again with `next`.
  std::string label{};
  bool free_stops = false;
  /// For each of the first messages: the offsets of its integers that the job gets as floats. So
  /// `messages` keeps the bytes that 0.4.0 has hashed.
  std::vector<std::vector<std::uint32_t>> whole_floats{};
  /// For each of the first messages: the offsets at which its runs of C++ chars begin and end. So
  /// a submitter whose char has another sign can repeat the batch.
  std::vector<std::vector<std::uint32_t>> char_spans{};
  // 0.6.0 sends and stores neither. Its 0 may have been meant, so it stays "no limit". Its default
  // retention counts as not given, which only keeps failed jobs longer.
  bool has_default_attempts = false;  ///< the submitter has given none, and `attempts` is 0
  bool has_own_retention = false;     ///< it has given one, which may equal the default
  TROUPE_MESSAGE(SubmitBatch, to, message, messages, after, is_last, attempts, backoff, timeout,
                 priority, key, retention, is_typed, label, free_stops, whole_floats, char_spans,
                 has_default_attempts, has_own_retention)
};
[[nodiscard]] inline JobOptions job_options_of(const SubmitBatch& part,
                                               const BatchPlan& plan = {}) {
  return read_job_options(part, plan);
}
inline void set_job_options(SubmitBatch& part, BatchPlan& plan, const JobOptions& options) {
  write_job_options(options, part, plan);
}

/// The first part of a batch that has a plan. Its further parts are SubmitBatch.
///
/// Refused as SubmitBatch is. Also with not_found if a batch of `after` does not exist, and with
/// unavailable if one does not answer.
struct PlanBatch {
  using Reply = BatchSubmitted;
  static constexpr bool idempotent = true;
  std::string to{};
  std::string message{};
  BatchPlan plan{};
  SubmitBatch part{};  ///< its own `to` and `message` are ignored
  /// The id of the job that submits, if a command does. Refused if that job is cancelled. The plan
  /// may then be empty.
  std::string job{};
  TROUPE_MESSAGE(PlanBatch, to, message, plan, part, job)
};

/// Needs the role operate, whatever the patterns of the key.
struct ShowBatch {
  using Reply = BatchStatus;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(ShowBatch)
};

/// How one job has ended.
struct BatchResult {
  std::uint64_t position = 0;  ///< among the results, which come as their jobs end
  std::uint64_t index = 0;     ///< of its message
  base::Bytes reply{};         ///< MessagePack, with structs as maps by field name
  /// Empty if it has a reply. Else a name of Undelivered::Reason, such as "attempts_used".
  std::string reason{};
  std::string why{};
  base::Errc code = base::Errc::refused;  ///< of a refusal
  TROUPE_MESSAGE(BatchResult, position, index, reply, reason, why, code)
};
struct BatchResults {
  std::vector<BatchResult> results{};  ///< may be few, or none, although more follow
  std::uint64_t next = 0;              ///< `from` for the next request
  bool is_over = false;                ///< every job has ended, and these are the last results
  BatchStatus status{};
  TROUPE_MESSAGE(BatchResults, results, next, is_over, status)
};
/// The results from a position on, without the failures that were retried. A reply has about 2 MiB
/// at most, or one result. Refused with invalid_argument for a position that does not exist yet.
struct ReadBatch {
  using Reply = BatchResults;
  static constexpr bool idempotent = true;
  std::string to{};
  std::string message{};
  std::uint64_t from = 0;
  std::uint32_t limit = 0;  ///< 0, or more than 10,000: 10,000
  bool waits = false;       ///< for a result, for at most a second
  /// The id of the job that waits for these results, if a job does. So `troupe why` finds
  /// deadlocks.
  std::string job{};
  TROUPE_MESSAGE(ReadBatch, to, message, from, limit, waits, job)
};
/// The results in the order of the messages: from the index `from` on, up to the first job that has
/// not ended. BatchResults::next is an index too. The bounds are those of ReadBatch. Refused with
/// invalid_argument if `from` is above the size of the batch.
struct ReadBatchInOrder {
  using Reply = BatchResults;
  static constexpr bool idempotent = true;
  std::string to{};
  std::string message{};
  std::uint64_t from = 0;
  std::uint32_t limit = 0;
  /// For the end of the batch, for at most a second. Until that end, the reply has no results.
  bool waits = false;
  std::string job{};  ///< as in ReadBatch
  TROUPE_MESSAGE(ReadBatchInOrder, to, message, from, limit, waits, job)
};

/// Closes the batch, and cancels its jobs as Actor::cancel() does. Their results follow. The
/// batches that wait for it are cancelled too.
struct CancelBatch {
  using Reply = BatchStatus;
  static constexpr bool idempotent = true;
  std::string to{};
  std::string message{};
  TROUPE_MESSAGE(CancelBatch, to, message)
};
/// Gives the jobs that have failed or were cancelled so far new attempts. Their next results get
/// new positions.
struct RetryBatch {
  using Reply = BatchStatus;
  std::string to{};
  std::string message{};
  TROUPE_MESSAGE(RetryBatch, to, message)
};

/// Lets the batches behind it begin, although jobs of this one have failed or were cancelled. Those
/// keep their results, and a retry undoes it. Refused unless the batch has started, has all its
/// jobs, and is over.
struct AcceptBatch {
  using Reply = BatchStatus;
  static constexpr bool idempotent = true;
  std::string to{};
  std::string message{};
  TROUPE_MESSAGE(AcceptBatch, to, message)
};

/// No further job of the batch begins, until it is resumed. Those that count as running go on. It
/// has no effect on a batch that is over.
struct PauseBatch {
  using Reply = BatchStatus;
  static constexpr bool idempotent = true;
  std::string to{};
  std::string message{};
  bool resumes = false;
  TROUPE_MESSAGE(PauseBatch, to, message, resumes)
};

/// One attempt of a job that has ended, or the last attempt for one occurrence of a schedule.
struct JobAttempt {
  std::uint32_t number = 0;  ///< from 1, and again after a retry
  /// succeeded, failed, refused, timed_out, lost or cancelled. Of a schedule also postponed
  std::string outcome{};
  std::string node{};  ///< or the process of a worker that is no actor. Empty: unknown
  std::optional<base::WallTime> began{};  ///< empty: unknown
  base::WallTime ended{};
  std::string why{};     ///< up to 512 bytes
  std::string output{};  ///< up to the last 1,024 bytes that its process has printed
  bool is_before_retry = false;
  // Of a schedule.
  std::optional<base::WallTime> due{};  ///< the time of the occurrence
  bool is_run_by_operator = false;
  TROUPE_MESSAGE(JobAttempt, number, outcome, node, began, ended, why, output, is_before_retry, due,
                 is_run_by_operator)
};
struct JobStatus {
  std::string id{};  ///< "BATCH/INDEX", or as in WorkRow for a job of Actor::deliver()
  /// scheduled or blocked (see BatchStart), waiting, running, failing (it has failed, and will be
  /// tried again), paused (its batch or its pool is), or, once it has ended: succeeded, failed or
  /// cancelled.
  std::string state{};
  std::string to{};
  std::string message{};  ///< its type
  std::string key{};
  std::uint32_t attempt = 0;                  ///< so many have begun since the last retry
  std::uint32_t attempts_max = 0;             ///< 0: no limit, or the default one
  std::string node{};                         ///< of the attempt that runs, or else of the last one
  std::optional<base::WallTime> began{};      ///< that attempt
  std::optional<base::WallTime> ended{};      ///< the job. Empty if 0.2.0 has ended it
  std::optional<base::WallTime> next_time{};  ///< the end of its delay, backoff or RetryAfter
  std::uint64_t done = 0;                     ///< see BatchStatus::progress_done
  std::uint64_t total = 0;
  bool is_cancelled = false;  ///< but it has not ended yet
  std::string reason{};       ///< as in BatchResult
  std::string why{};          ///< the same. While it has not ended, its last failure
  base::Errc code = base::Errc::refused;
  /// The first one, and the last four. The attempt that runs is not among them.
  std::vector<JobAttempt> attempts{};
  std::uint32_t omitted_attempts = 0;
  /// Its message, as a MessagePack map. Empty once the job of a batch has succeeded.
  base::Bytes input{};
  bool is_input_cut = false;  ///< it is large, and only its small fields are here
  base::Bytes reply{};        ///< as in BatchResult
  /// Of what it has given to JobContext::checkpoint(). Known for the jobs of a batch that are in
  /// memory, such as those that run.
  std::uint64_t checkpoint_bytes = 0;
  // Of the job of a batch.
  std::optional<base::WallTime> added{};  ///< or retried. Empty once it has ended
  std::optional<base::WallTime> batch_created{};

  [[nodiscard]] bool has_ended() const {
    return state == "succeeded" || state == "failed" || state == "cancelled";
  }
  TROUPE_MESSAGE(JobStatus, id, state, to, message, key, attempt, attempts_max, node, began, ended,
                 next_time, done, total, is_cancelled, reason, why, code, attempts,
                 omitted_attempts, input, is_input_cut, reply, checkpoint_bytes, added,
                 batch_created)
};
/// One job of the batch, in any state. Also refused with not_found if the batch has no such job.
struct ShowJob {
  using Reply = JobStatus;
  static constexpr bool idempotent = true;
  std::string to{};
  std::string message{};
  std::uint64_t index = 0;
  TROUPE_MESSAGE(ShowJob, to, message, index)
};

struct JobSteered {
  JobStatus job{};  ///< as it was before, without its input and its reply
  bool is_changed = false;
  TROUPE_MESSAGE(JobSteered, job, is_changed)
};
/// Gives a job that has failed or was cancelled new attempts, or ends the backoff of one that is
/// failing. With `cancels`, it cancels the job instead.
///
/// Refused as ShowJob is. Also with
/// limit_exceeded after 1,000 such retries since the last RetryBatch, or 1,000 cancels of jobs that
/// wait far ahead.
struct SteerJob {
  using Reply = JobSteered;
  std::string to{};
  std::string message{};
  std::uint64_t index = 0;
  bool cancels = false;
  bool is_dry_run = false;
  TROUPE_MESSAGE(SteerJob, to, message, index, cancels, is_dry_run)
};

struct BatchList {
  std::vector<BatchStatus> batches{};  ///< by id; may be few, or none, although more follow
  std::string next{};                  ///< `after` for the next page; empty: this is the last one
  /// With ListBatches::is_overview: what was left out, as sentences.
  std::vector<std::string> omitted{};
  TROUPE_MESSAGE(BatchList, batches, next, omitted)
};
/// For "system/control": the batches as they are stored. None wakes.
struct ListBatches {
  using Reply = BatchList;
  std::string prefix{};  ///< of their ids
  std::string after{};
  std::uint32_t limit = 0;  ///< 0, or more than 1,000: 1,000
  /// One page, whatever the number of batches. If there are more than 200, it has only those with
  /// open jobs, and the last ones that have ended after failures. Ignores `after` and `limit`.
  bool is_overview = false;
  TROUPE_MESSAGE(ListBatches, prefix, after, limit, is_overview)
};

// Schedules.

/// One occurrence of a schedule.
struct ScheduleRun {
  base::WallTime due{};
  /// working, succeeded, failed or cancelled, as its batch is. Or skipped (the last run was not
  /// over), refused (its submit was), or unknown (its batch was removed before its end).
  std::string outcome{};
  std::string batch{};  ///< its id, "schedule/NAME/TIME". Empty if it was skipped
  std::string why{};    ///< for a person: the reason, or the last failure of a job
  std::optional<base::WallTime> ended{};
  bool is_run_by_operator = false;
  TROUPE_MESSAGE(ScheduleRun, due, outcome, batch, why, ended, is_run_by_operator)
};
/// What each batch of a schedule gets; see SubmitBatch and BatchPlan.
struct ScheduleOptions {
  std::uint32_t attempts = 0;
  base::Duration backoff = std::chrono::seconds{1};
  base::Duration timeout{};
  int priority = 0;
  std::string key{};
  base::Duration retention = schedule_retention_default;
  base::Duration start_within{};
  std::uint32_t running_max = 0;
  bool overlaps = false;  ///< an occurrence is submitted although the last one is not over
  bool is_typed = false;
  bool free_stops = false;
  bool has_default_attempts = false;
  bool has_own_retention = false;

  bool operator==(const ScheduleOptions&) const = default;
  TROUPE_MESSAGE(ScheduleOptions, attempts, backoff, timeout, priority, key, retention,
                 start_within, running_max, overlaps, is_typed, free_stops, has_default_attempts,
                 has_own_retention)
};
[[nodiscard]] inline JobOptions job_options_of(const ScheduleOptions& schedule) {
  return read_job_options(schedule, schedule);
}
inline void set_job_options(ScheduleOptions& schedule, const JobOptions& options) {
  write_job_options(options, schedule, schedule);
}

struct ScheduleStatus {
  std::string name{};
  std::string to{};
  std::string message{};  ///< its type
  std::string cron{};
  std::string zone{};
  ScheduleOptions options{};
  std::uint64_t size = 0;  ///< the jobs of each batch
  bool is_paused = false;
  std::optional<base::WallTime> next_time{};  ///< empty while it is paused
  std::vector<ScheduleRun>
      runs{};                 ///< the last 20, the latest first. In a ScheduleList, the last 5
  std::uint64_t skipped = 0;  ///< occurrences since it last submitted one
  base::WallTime created{};
  TROUPE_MESSAGE(ScheduleStatus, name, to, message, cron, zone, options, size, is_paused, next_time,
                 runs, skipped, created)
};
struct ScheduleChanged {
  ScheduleStatus status{};  ///< afterwards. Of a removed one, as it was
  bool is_new = false;
  bool is_changed = false;
  TROUPE_MESSAGE(ScheduleChanged, status, is_new, is_changed)
};
/// Creates or changes a schedule. It keeps its runs, its pause, and an occurrence that is overdue.
/// `to` and `message` cannot change. Refused with invalid_argument or limit_exceeded for bad input.
struct SetSchedule {
  using Reply = ScheduleChanged;
  static constexpr bool idempotent = true;
  std::string to{};
  std::string message{};
  std::string cron{};  ///< see CronSchedule
  std::string zone = "UTC";
  std::vector<base::Bytes> messages{};  ///< as in SubmitBatch: 1 to 10,000
  ScheduleOptions options{};
  std::vector<std::vector<std::uint32_t>> char_spans{};  ///< as in SubmitBatch
  TROUPE_MESSAGE(SetSchedule, to, message, cron, zone, messages, options, char_spans)
};
/// Needs the role operate, whatever the patterns of the key.
struct ShowSchedule {
  using Reply = ScheduleStatus;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(ShowSchedule)
};
struct ScheduleMessages {
  std::vector<base::Bytes> messages{};
  TROUPE_MESSAGE(ScheduleMessages, messages)
};
struct ReadSchedule {
  using Reply = ScheduleMessages;
  static constexpr bool idempotent = true;
  std::string to{};
  std::string message{};
  TROUPE_MESSAGE(ReadSchedule, to, message)
};
/// Submits a batch now, also while the schedule is paused. The first of the reply's runs names it.
/// The next time stays. Refused with already_exists while the last run is not over, unless runs may
/// overlap.
struct RunSchedule {
  using Reply = ScheduleChanged;
  std::string to{};
  std::string message{};
  TROUPE_MESSAGE(RunSchedule, to, message)
};
/// The same, but a repeat with this `key` gets the first answer. It is a message of its own, so
/// that a node of 0.6.0 refuses it, and does not ignore the key.
struct RunScheduleOnce {
  using Reply = ScheduleChanged;
  std::string to{};
  std::string message{};
  std::string key{};
  static constexpr auto once = &RunScheduleOnce::key;
  TROUPE_MESSAGE(RunScheduleOnce, to, message, key)
};
/// The occurrences during a pause are left out. Batches that were submitted go on.
struct PauseSchedule {
  using Reply = ScheduleChanged;
  static constexpr bool idempotent = true;
  std::string to{};
  std::string message{};
  bool resumes = false;
  TROUPE_MESSAGE(PauseSchedule, to, message, resumes)
};
/// Its batches stay, and go on.
struct RemoveSchedule {
  using Reply = ScheduleChanged;
  std::string to{};
  std::string message{};
  TROUPE_MESSAGE(RemoveSchedule, to, message)
};

/// A batch that a job of a run has submitted below its own id.
struct RunStage {
  std::string id{};
  std::string to{};
  /// failed (one of its jobs has), stuck (it is blocked behind a batch that needs a person),
  /// working, paused, blocked, scheduled, cancelled, accepted or succeeded
  std::string state{};
  std::uint64_t size = 0;
  std::uint64_t replied = 0;
  std::uint64_t failed = 0;
  std::string why{};
  bool is_expired = false;  ///< its batch is gone, and so are its pool and its counts
  TROUPE_MESSAGE(RunStage, id, to, state, size, replied, failed, why, is_expired)
};
struct RunStages {
  std::string batch{};  ///< of the run
  std::uint64_t count = 0;
  std::uint64_t open = 0;          ///< those that are not over
  std::uint64_t failed = 0;        ///< those that have failed or are stuck
  bool is_partial = false;         ///< it may have more than were read
  std::vector<RunStage> stages{};  ///< up to 20, in the order of the states above
  TROUPE_MESSAGE(RunStages, batch, count, open, failed, is_partial, stages)
};
/// Whether a schedule needs a person.
struct ScheduleCheck {
  std::string name{};
  /// Empty if it needs none, or is paused. Else late (its time has passed without a run), skipped
  /// (behind a run that is still not over), or of its last run: failed, refused or stage_failed.
  std::string trouble{};
  std::string why{};
  std::string batch{};            ///< that is at fault, if one is
  std::vector<RunStages> runs{};  ///< the checked ones that have stages, the latest first
  TROUPE_MESSAGE(ScheduleCheck, name, trouble, why, batch, runs)
};
struct ScheduleList {
  std::vector<ScheduleStatus> schedules{};  ///< by name; may be few, or none, although more follow
  std::string next{};                       ///< as in BatchList
  std::vector<std::string> unknown{};       ///< those that cannot be read, as sentences
  std::vector<ScheduleCheck> checks{};      ///< one for each, with `checked_runs`
  TROUPE_MESSAGE(ScheduleList, schedules, next, unknown, checks)
};
/// For "system/control": the schedules as they are stored. None wakes.
struct ListSchedules {
  using Reply = ScheduleList;
  std::string prefix{};  ///< of their names
  std::string after{};
  std::uint32_t limit = 0;  ///< 0, or more than 200: 200
  /// Not 0: also reads the stages of so many of the last runs that are over, and of later ones.
  std::uint32_t checked_runs = 0;
  TROUPE_MESSAGE(ListSchedules, prefix, after, limit, checked_runs)
};

}  // namespace troupe::node::control
