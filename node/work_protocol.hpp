#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/control_protocol.hpp"

// The messages of "system/control" that show and steer jobs, deliveries and reminders. The nodes in
// `unanswered`, and whatever the sentences in `unknown` name, may have more than a reply shows.

namespace troupe::node::control {

inline constexpr std::uint32_t work_rows_max = 10'000;

struct WorkLoadReply {
  std::vector<ReceiverLoad> receivers{};  ///< sorted
  std::vector<std::string> unanswered{};
  TROUPE_MESSAGE(WorkLoadReply, receivers, unanswered)
};
/// The jobs and deliveries of the senders that run, from counters. So it is cheap.
struct WorkLoad {
  using Reply = WorkLoadReply;
  bool here = false;  ///< between nodes: does not ask the others
  TROUPE_MESSAGE(WorkLoad, here)
};

struct RunningJobsReply {
  std::vector<RunningJob> jobs{};  ///< the longest first
  std::uint64_t total = 0;
  std::vector<std::string> unanswered{};
  TROUPE_MESSAGE(RunningJobsReply, jobs, total, unanswered)
};
struct RunningJobs {
  using Reply = RunningJobsReply;
  std::string receiver{};   ///< as in WorkFilter
  std::uint32_t limit = 0;  ///< 0: 100. At most work_rows_max
  bool here = false;        ///< between nodes: does not ask the others
  TROUPE_MESSAGE(RunningJobs, receiver, limit, here)
};

/// Selects the work for which all given fields hold.
struct WorkFilter {
  std::vector<std::string> ids{};  ///< at most work_rows_max
  std::string kind{};              ///< job, delivery or reminder
  std::string receiver{};          ///< a name, or a prefix and "*"
  std::string sender{};            ///< a prefix
  std::string key{};
  std::string message{};  ///< its type
  std::string failure{};  ///< a part of the last failure, or of FailureGroup::text
  bool waiting = false;
  bool running = false;
  bool failing = false;  ///< it has a last failure, also if it runs again
  bool overdue = false;
  // At least.
  std::int64_t older_ms = 0;
  std::int64_t running_ms = 0;
  std::int64_t quiet_ms = 0;

  bool operator==(const WorkFilter&) const = default;
  TROUPE_MESSAGE(WorkFilter, ids, kind, receiver, sender, key, message, failure, waiting, running,
                 failing, overdue, older_ms, running_ms, quiet_ms)
};

/// One job, delivery or reminder.
struct WorkRow {
  std::string id{};     ///< stays the same until it ends, also if its sender moves
  std::string kind{};   ///< job, delivery or reminder
  std::string state{};  ///< waiting, running, or failing: it has failed, and will be tried again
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
  TROUPE_MESSAGE(WorkRow, id, kind, state, sender, receiver, message, key, priority, age_ms,
                 attempts, attempts_max, timeout_ms, failures, failure, next_ms, is_overdue,
                 is_cancelled, schedule, node, running_ms, done, total, quiet_ms)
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
  TROUPE_MESSAGE(WorkTotal, receiver, kind, waiting, running, failing, overdue, oldest_ms)
};
/// The selected work whose last failures differ only in their numbers.
struct FailureGroup {
  std::string receiver{};  ///< as in WorkTotal
  std::string message{};
  std::string text{};  ///< with "#" for each number
  std::string example{};
  std::uint64_t count = 0;
  std::string id{};  ///< of the example
  TROUPE_MESSAGE(FailureGroup, receiver, message, text, example, count, id)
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
  TROUPE_MESSAGE(WorkPage, rows, next, total, receivers, failures, longest, unanswered, unknown)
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
  TROUPE_MESSAGE(ListWork, filter, after, limit, with_totals, wait_ms)
};

struct WorkDetails {
  WorkRow row{};
  std::string body{};  ///< the message as JSON; empty if it has no such form
  TROUPE_MESSAGE(WorkDetails, row, body)
};
/// Refused with invalid_argument, with not_found, or with unavailable if that is not certain.
struct ShowWork {
  using Reply = WorkDetails;
  std::string id{};
  TROUPE_MESSAGE(ShowWork, id)
};

struct WorkChanged {
  std::uint64_t matched = 0;
  std::uint64_t changed = 0;
  std::vector<WorkRow> examples{};  ///< the first 20 of the changed ones, as they were
  std::vector<std::string> unanswered{};
  std::vector<std::string> unknown{};
  /// The ids of the batches that are cancelled as a whole. Their jobs count, but are no examples.
  std::vector<std::string> batches{};
  TROUPE_MESSAGE(WorkChanged, matched, changed, examples, unanswered, unknown, batches)
};
/// Ends the pauses of the selected work now. Wakes the senders that sleep, and answers when the
/// changes are stored. Refused with invalid_argument, also for an empty filter without `all`.
struct RetryWork {
  using Reply = WorkChanged;
  WorkFilter filter{};
  bool all = false;
  bool is_dry_run = false;
  std::uint32_t wait_ms = 0;  ///< for senders and the store. 0: 20 s. At most 10 minutes
  TROUPE_MESSAGE(RetryWork, filter, all, is_dry_run, wait_ms)
};
/// The same, but cancels jobs and deliveries, and removes reminders. A filter that selects the
/// waiting jobs of a batch cancels the whole batch.
struct CancelWork {
  using Reply = WorkChanged;
  WorkFilter filter{};
  bool all = false;
  bool is_dry_run = false;
  std::uint32_t wait_ms = 0;
  TROUPE_MESSAGE(CancelWork, filter, all, is_dry_run, wait_ms)
};

}  // namespace troupe::node::control
