#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/batch_protocol.hpp"
#include "protocol/control_protocol.hpp"

// The messages of "system/control" that show and steer jobs, deliveries and reminders. The nodes in
// `unanswered`, and whatever the sentences in `unknown` name, may have more than a reply shows.

namespace troupe::node::control {

inline constexpr std::uint32_t work_rows_max = 10'000;

/// Views mention the age of counts from then on.
inline constexpr std::int64_t counts_old_ms = 5'000;

/// Why counts may be too low.
struct CountsGap {
  /// upgrade, store, counting (the first sum is not done), node, takeover, or grouped (jobs may
  /// count under another name)
  std::string code{};
  std::string text{};
  bool operator==(const CountsGap&) const = default;
  TROUPE_MESSAGE(CountsGap, code, text)
};
struct WorkLoadReply {
  std::vector<ReceiverLoad> receivers{};  ///< sorted
  std::vector<std::string> unanswered{};
  std::int64_t age_ms = 0;  ///< the share of sleeping senders may lack the changes of this time
  std::vector<CountsGap> partial{};
  std::string missing_index{};  ///< not empty: why counting is costly, and the cure
  TROUPE_MESSAGE(WorkLoadReply, receivers, unanswered, age_ms, partial, missing_index)
};
/// All jobs, and the deliveries of the senders that run. It visits no sender, so it is cheap.
struct WorkLoad {
  using Reply = WorkLoadReply;
  bool here = false;         ///< between nodes: only the senders and workers that run on this one
  std::string receiver{};    ///< as in WorkFilter
  bool with_health = false;  ///< see ReceiverLoad::health
  TROUPE_MESSAGE(WorkLoad, here, receiver, with_health)
};

struct RunningJobsReply {
  std::vector<RunningJob> jobs{};  ///< the longest first
  std::uint64_t total = 0;
  std::vector<std::string> unanswered{};
  /// The ids of up to 1,000 jobs from each node that wait for batches of the named receiver.
  std::vector<std::string> awaiting{};
  TROUPE_MESSAGE(RunningJobsReply, jobs, total, unanswered, awaiting)
};
struct RunningJobs {
  using Reply = RunningJobsReply;
  std::string receiver{};   ///< as in WorkFilter
  std::uint32_t limit = 0;  ///< 0: 100. At most work_rows_max
  bool here = false;        ///< between nodes: does not ask the others
  TROUPE_MESSAGE(RunningJobs, receiver, limit, here)
};

/// Whether the name is the wanted one. That may be a prefix and "*", or empty for any name.
[[nodiscard]] constexpr bool is_wanted_name(std::string_view wanted, std::string_view name) {
  return wanted.ends_with('*') ? name.starts_with(wanted.substr(0, wanted.size() - 1))
                               : wanted.empty() || wanted == name;
}

/// Selects the work for which all given fields hold, for a list, a dry run and a change alike. A
/// request is refused with invalid_argument for a field that cannot apply to it.
struct WorkFilter {
  std::vector<std::string> ids{};  ///< WorkRow::id or WorkRow::job. At most work_rows_max
  std::string kind{};              ///< job, delivery or reminder
  // See is_wanted_name().
  std::string receiver{};
  std::string sender{};
  std::string key{};
  std::string message{};  ///< its type
  /// A part of the last failure, or of FailureGroup::text. For an ended job: of any of its failures
  std::string failure{};
  bool waiting = false;  ///< not scheduled or blocked
  bool running = false;
  bool failing = false;  ///< it has had a failure, also if it runs again or has ended
  bool overdue = false;
  // At least.
  std::int64_t older_ms = 0;
  std::int64_t running_ms = 0;
  std::int64_t quiet_ms = 0;
  std::string batch{};  ///< its whole id
  /// It runs there, or its last attempt has failed there. For an ended job: of one of its attempts,
  /// and with `failure` or `failing` of a failed one.
  std::string node{};
  std::int64_t newer_ms = 0;  ///< its age, at most. 0: any
  // Only for ended jobs.
  std::string state{};                    ///< succeeded, failed or cancelled
  std::optional<base::WallTime> since{};  ///< for its end
  std::optional<base::WallTime> until{};

  /// Whether it has a field that no ended job can match.
  [[nodiscard]] bool needs_open_work() const {
    return !ids.empty() || (!kind.empty() && kind != "job") || waiting || running || overdue ||
           older_ms != 0 || running_ms != 0 || quiet_ms != 0 || newer_ms != 0;
  }
  [[nodiscard]] bool needs_ended_jobs() const { return !state.empty() || since || until; }
  /// Whether only ended jobs can match that have failed, at least once, or were cancelled.
  [[nodiscard]] bool wants_trouble() const {
    return state == "failed" || state == "cancelled" || failing || !failure.empty();
  }
  [[nodiscard]] bool has_sender(std::string_view name) const {
    return is_wanted_name(sender, name) && (batch.empty() || name == batch_prefix + batch);
  }
  /// The name of each selected sender begins so.
  [[nodiscard]] std::string sender_prefix() const {
    return batch.empty() ? sender.substr(0, sender.size() - (sender.ends_with('*') ? 1 : 0))
                         : batch_prefix + batch;
  }

  bool operator==(const WorkFilter&) const = default;
  static constexpr std::array<base::FormerField, 1> former_fields{{{"has_failures", "failing"}}};
  TROUPE_MESSAGE(WorkFilter, ids, kind, receiver, sender, key, message, failure, waiting, running,
                 failing, overdue, older_ms, running_ms, quiet_ms, batch, node, newer_ms, state,
                 since, until)
};

/// One job, delivery or reminder.
struct WorkRow {
  std::string id{};     ///< stays the same until it ends, also if its sender moves
  std::string kind{};   ///< job, delivery or reminder
  std::string state{};  ///< as in JobStatus
  std::string sender{};
  std::string receiver{};  ///< of a reminder: its sender
  std::string message{};   ///< its type
  std::string key{};
  std::int64_t priority = 0;
  std::int64_t age_ms = 0;  ///< since it was added. Of a reminder: since its time
  std::uint32_t attempts = 0;
  std::uint32_t attempts_max = 0;  ///< 0: no limit
  std::int64_t timeout_ms = 0;     ///< 0: no limit
  std::uint32_t failures = 0;
  std::string failure{};     ///< the last one, for a person
  std::int64_t next_ms = 0;  ///< until its pause ends, or a reminder comes; negative: overdue
  /// A reminder after its time, or a job that goes on although it was asked to stop.
  bool is_overdue = false;
  bool is_cancelled = false;  ///< but it has not ended yet
  std::string schedule{};     ///< see ReminderRow
  // See RunningJob. Empty or -1 if it does not run, or if that is unknown.
  std::string node{};
  std::int64_t running_ms = -1;
  std::uint64_t done = 0;
  std::uint64_t total = 0;
  std::int64_t quiet_ms = -1;
  /// JobStatus::id, which outlives the job. Empty for other kinds.
  std::string job{};
  std::string failed_on{};  ///< the node of the last attempt that has failed; see JobAttempt
  // See ReminderRow.
  std::string last_outcome{};
  std::string last_why{};
  std::int64_t last_ago_ms = -1;
  bool is_batch_paused = false;
  std::string worker{};  ///< see RunningJob
  TROUPE_MESSAGE(WorkRow, id, kind, state, sender, receiver, message, key, priority, age_ms,
                 attempts, attempts_max, timeout_ms, failures, failure, next_ms, is_overdue,
                 is_cancelled, schedule, node, running_ms, done, total, quiet_ms, job, failed_on,
                 last_outcome, last_why, last_ago_ms, is_batch_paused, worker)
};
/// The selected work of one kind for one pool or pattern.
struct WorkTotal {
  std::string receiver{};
  std::string kind{};
  std::uint64_t waiting = 0;
  std::uint64_t running = 0;
  std::uint64_t failing = 0;
  std::uint64_t overdue = 0;  ///< they count in one of the three, too
  std::int64_t oldest_ms = 0;
  std::uint64_t paused = 0;  ///< their batch or pool is. They count as waiting or failing, too
  // See BatchStart. They count in none of the others.
  std::uint64_t scheduled = 0;
  std::uint64_t blocked = 0;
  // See ReceiverLoad. Only if the filter has no more than a receiver and a kind.
  std::uint64_t behind_failure = 0;
  std::uint64_t failed = 0;
  TROUPE_MESSAGE(WorkTotal, receiver, kind, waiting, running, failing, overdue, oldest_ms, paused,
                 scheduled, blocked, behind_failure, failed)
};
/// The selected work whose last failures differ only in their numbers.
struct FailureGroup {
  std::string receiver{};  ///< as in WorkTotal
  std::string message{};
  std::string text{};  ///< with "#" for each number
  std::string example{};
  std::uint64_t count = 0;
  std::string id{};                   ///< of the example
  std::string job{};                  ///< the same; see WorkRow
  std::vector<NodeFailures> nodes{};  ///< where that is known, the most first
  TROUPE_MESSAGE(FailureGroup, receiver, message, text, example, count, id, job, nodes)
};
struct WorkPage {
  /// By sender. Its jobs and deliveries come as they were added, and then its reminders.
  std::vector<WorkRow> rows{};
  std::string next{};  ///< `after` for the next page; empty: this is the last one
  // With `with_totals`, about this page and all later ones. They also count the jobs of batches
  // that have no row yet.
  std::int64_t total = -1;
  std::vector<WorkTotal> receivers{};
  std::vector<FailureGroup> failures{};  ///< the 50 largest, the largest first
  std::vector<WorkRow> longest{};        ///< the 20 jobs that run longest

  std::vector<std::string> unanswered{};
  std::vector<std::string> unknown{};
  std::vector<PoolRule> rules{};  ///< with `with_totals`: those of the selected receivers
  bool is_partial = false;        ///< see ListWork::sleeping_max
  /// Not all senders were read, so the totals of jobs are those of WorkLoad.
  bool has_true_totals = false;
  // See WorkLoadReply.
  std::int64_t age_ms = 0;
  std::vector<CountsGap> partial{};
  std::string missing_index{};
  TROUPE_MESSAGE(WorkPage, rows, next, total, receivers, failures, longest, unanswered, unknown,
                 rules, is_partial, has_true_totals, age_ms, partial, missing_index)
};
/// A page of the work in the whole cluster. It may be short, or empty, although more follow. No
/// actor wakes. Refused with invalid_argument.
struct ListWork {
  using Reply = WorkPage;
  WorkFilter filter{};
  std::string after{};
  std::uint32_t limit = 0;  ///< 0: 100. At most work_rows_max
  bool with_totals = false;
  /// For the store. What has not come by then is unknown. 0: 3 s. At most 10 minutes
  std::uint32_t wait_ms = 0;
  /// Not 0: of the senders that sleep, only about so many are read, those first that are due first.
  /// If there are more, or many batches, the page is partial, but see WorkPage::has_true_totals. So
  /// an overview costs the same with millions.
  std::uint32_t sleeping_max = 0;
  TROUPE_MESSAGE(ListWork, filter, after, limit, with_totals, wait_ms, sleeping_max)
};

struct EndedJobs {
  std::vector<JobStatus> jobs{};  ///< without their inputs, replies and output
  std::string next{};             ///< `after` for the next page; empty: this is the last one
  /// With `with_totals`: the 50 largest groups, the largest first. They count a sample of the
  /// selected batches, each as a whole, and up to 1,000 other jobs. `state` does not narrow them.
  /// If the filter selects only by receiver, a group "not read" has the other failed jobs of a
  /// pool.
  std::vector<JobFailures> failures{};
  std::vector<std::string> unknown{};
  std::vector<std::string>
      omitted{};  ///< what the history has dropped for its bounds, as sentences
  TROUPE_MESSAGE(EndedJobs, jobs, next, failures, unknown, omitted)
};
/// A page of the jobs that have ended: those of batches, and those of Actor::deliver() that came
/// back as Undelivered. It may be short, or empty, although more follow. No actor wakes.
///
/// If the filter wants_trouble(), batches with open jobs come first, and then the others and the
/// jobs of deliver(), the latest first. Failed batches that the history has dropped come last.
/// With any other filter, the jobs of deliver() come first, and then all batches by id.
/// The state "failed" leaves out accepted and cancelled batches, unless `filter.batch` names one.
/// Refused with invalid_argument, and with not_found if `filter.batch` does not exist.
struct ListEndedJobs {
  using Reply = EndedJobs;
  WorkFilter filter{};
  std::string after{};
  std::uint32_t limit = 0;  ///< 0: 100. At most 1,000
  bool with_totals = false;
  std::uint32_t wait_ms = 0;  ///< as in ListWork
  TROUPE_MESSAGE(ListEndedJobs, filter, after, limit, with_totals, wait_ms)
};

struct WorkDetails {
  WorkRow row{};
  std::string body{};  ///< the message as JSON; empty if it has no such form
  /// Of a job. Its input and its reply are in `body` and `reply`.
  std::optional<JobStatus> job{};
  std::string reply{};             ///< as JSON. Empty if it has none, or more than 1 MiB
  std::vector<JobAttempt> runs{};  ///< of a schedule: its last five occurrences
  TROUPE_MESSAGE(WorkDetails, row, body, job, reply, runs)
};
/// The same without the message, the reply and the output, for a key that may only observe.
struct OutlineWork {
  using Reply = WorkDetails;
  std::string id{};
  TROUPE_MESSAGE(OutlineWork, id)
};
/// Also for a job that has ended, as long as its batch or the history of its pool has it. Refused
/// with invalid_argument, with not_found, or with unavailable if that is not certain.
struct ShowWork {
  using Reply = WorkDetails;
  std::string id{};
  TROUPE_MESSAGE(ShowWork, id)
};

/// What the processes of one attempt have printed, on both streams.
struct OutputPart {
  std::uint32_t attempt = 0;
  std::string node{};
  bool is_first = false;            ///< of its attempt, for this reader
  std::string text{};               ///< UTF-8, with no control characters but line ends and tabs
  std::uint64_t skipped_bytes = 0;  ///< before the text, if their number is known
  std::string gap{};                ///< for a person: what is missing. Empty: nothing
  TROUPE_MESSAGE(OutputPart, attempt, node, is_first, text, skipped_bytes, gap)
};
struct JobOutput {
  std::vector<OutputPart> parts{};  ///< the oldest first
  std::string next{};               ///< `after` for the next request, to any node
  std::string state{};              ///< as in JobStatus, or "ended" if no trace of the job is left
  bool is_over = false;             ///< the job has ended, and these are the last parts
  std::string note{};               ///< for a person: why there is no output now
  std::vector<std::string> unanswered{};
  TROUPE_MESSAGE(JobOutput, parts, next, state, is_over, note, unanswered)
};
/// The end of a job's output, from the memory of the nodes that run it. Refused as ShowWork is.
struct ReadOutput {
  using Reply = JobOutput;
  static constexpr bool idempotent = true;
  // A key with patterns names the pool and the message, and can then read the job of a batch.
  std::string to{};
  std::string message{};
  std::string id{};
  std::string after{};
  TROUPE_MESSAGE(ReadOutput, to, message, id, after)
};

struct BlockedBatch {
  std::string id{};
  std::string to{};
  std::uint64_t jobs = 0;
  std::string cause{};  ///< the id of the batch before it that holds it up, or that ends it
  std::string why{};    ///< for a person
  TROUPE_MESSAGE(BlockedBatch, id, to, jobs, cause, why)
};

struct WorkChanged {
  std::uint64_t matched = 0;
  std::uint64_t changed = 0;
  std::vector<WorkRow> examples{};  ///< the first 20 of the changed ones, as they were
  std::vector<std::string> unanswered{};
  std::vector<std::string> unknown{};
  /// The ids of the batches that are cancelled as a whole. Their jobs count, but are no examples.
  std::vector<std::string> batches{};
  // Of the changed ones.
  std::uint64_t jobs = 0;
  std::uint64_t deliveries = 0;
  std::uint64_t reminders = 0;  ///< that come once
  std::uint64_t schedules = 0;
  std::vector<std::string> schedule_ids{};  ///< up to 100
  /// Only of a dry run: the further batches that would end, because they wait for `batches`.
  std::vector<BlockedBatch> later_stages{};
  TROUPE_MESSAGE(WorkChanged, matched, changed, examples, unanswered, unknown, batches, jobs,
                 deliveries, reminders, schedules, schedule_ids, later_stages)
};
/// Ends the pauses of the selected work now. Wakes the senders that sleep, and answers when the
/// changes are stored. A job of a batch that has failed or was cancelled gets new attempts if the
/// filter names its id. Refused with invalid_argument, also for an empty filter without `all`.
struct RetryWork {
  using Reply = WorkChanged;
  WorkFilter filter{};
  bool all = false;
  bool is_dry_run = false;
  std::uint32_t wait_ms = 0;  ///< for senders and the store. 0: 20 s. At most 10 minutes
  /// For reminders, by their ids: they come now, although it is not their time. A schedule keeps
  /// its next time.
  bool runs_now = false;
  TROUPE_MESSAGE(RetryWork, filter, all, is_dry_run, wait_ms, runs_now)
};
/// The same, but cancels just what ListWork counts with this filter. Without `ids` or `kind`, that
/// is only jobs. If it cannot reach them all, it is refused.
///
/// With `all`, two filters cancel whole batches instead: only a `batch`, or only a `sender` that is
/// "system/batch/" and a prefix of their ids. The second also cancels the batches of that prefix
/// that jobs submit meanwhile, and answers when all are over.
struct CancelWork {
  using Reply = WorkChanged;
  WorkFilter filter{};
  bool all = false;
  bool is_dry_run = false;
  std::uint32_t wait_ms = 0;
  TROUPE_MESSAGE(CancelWork, filter, all, is_dry_run, wait_ms)
};

/// The counts include those of the steps before.
struct FailedJobsSteered {
  std::string next{};       ///< `after` for the next step; empty: this was the last one
  std::uint64_t total = 0;  ///< the failed jobs of the pools at the first step
  std::uint64_t seen = 0;   ///< of those
  std::uint64_t matched = 0;
  std::uint64_t changed = 0;
  std::vector<std::string> unknown{};
  std::string skipped{};  ///< for a person: listed jobs that no command can change
  TROUPE_MESSAGE(FailedJobsSteered, next, total, seen, matched, changed, unknown, skipped)
};
/// One step through the jobs that ReceiverLoad::failed counts, which gives the selected ones new
/// attempts. It passes over those that have failed since the first step, so the steps end.
///
/// Refused with invalid_argument, and with unavailable if the store does not answer.
struct SteerFailedJobs {
  using Reply = FailedJobsSteered;
  std::string receiver{};  ///< as in WorkFilter, but not empty
  // As in WorkFilter.
  std::string failure{};
  std::optional<base::WallTime> since{};
  std::optional<base::WallTime> until{};
  /// Sends AcceptBatch instead. That is for whole batches, so it takes none of those three.
  bool accepts = false;
  bool is_dry_run = false;
  std::string after{};
  TROUPE_MESSAGE(SteerFailedJobs, receiver, failure, since, until, accepts, is_dry_run, after)
};

struct BlockedBatches {
  std::vector<BlockedBatch> batches{};  ///< may be few, or none, although more follow
  std::string next{};                   ///< `after` for the next page; empty: this is the last one
  std::vector<std::string> unknown{};
  TROUPE_MESSAGE(BlockedBatches, batches, next, unknown)
};
/// The batches whose jobs ReceiverLoad::behind_failure counts. Refused as SteerFailedJobs is.
struct ListBlockedBatches {
  using Reply = BlockedBatches;
  std::string receiver{};  ///< as in WorkFilter
  std::string after{};
  std::uint32_t limit = 0;  ///< 0, or more than 200: 200
  TROUPE_MESSAGE(ListBlockedBatches, receiver, after, limit)
};

struct PoolSteered {
  PoolRule before{};
  PoolRule after{};
  /// Whether a node hosts the pool, a worker has asked for it, or jobs wait for it. Otherwise the
  /// name may be mistyped. The rule is stored either way.
  bool is_known = false;
  std::vector<std::string> unanswered{};  ///< they obey once they have read the store
  TROUPE_MESSAGE(PoolSteered, before, after, is_known, unanswered)
};
/// Pauses, resumes or limits the jobs of a pool, or of each pool of a pattern such as "render/*".
/// The rule is stored, and stays until it is changed. Fields that are empty change nothing.
///
/// After the reply to a pause, no job begins on a node that has answered. Running jobs go on, and
/// so do asks. Refused with invalid_argument, limit_exceeded or unavailable.
struct SteerPool {
  using Reply = PoolSteered;
  static constexpr bool idempotent = true;
  std::string pool{};
  std::optional<bool> pauses{};
  /// They win over the program's values. 0: no limit.
  std::optional<std::uint32_t> running_jobs_max{};
  std::optional<double> jobs_per_second{};
  bool resets_limits = false;  ///< to the program's values, before the two above are set
  TROUPE_MESSAGE(SteerPool, pool, pauses, running_jobs_max, jobs_per_second, resets_limits)
};

}  // namespace troupe::node::control
