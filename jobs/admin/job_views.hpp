#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "actors/jobs/pool_rules.hpp"
#include "actors/state/attempt_log.hpp"
#include "actors/state/failure_note.hpp"
#include "protocol/work_protocol.hpp"

// Jobs, schedules and rules in the forms of the control service. Pure functions.

namespace troupe::node {

/// Empty if no rule holds for this pool or pattern.
[[nodiscard]] std::optional<control::PoolRule> rule_of(const actors::PoolRules& rules,
                                                       std::string_view pool);
/// "paused, running_jobs_max 4", for the log.
[[nodiscard]] std::string rule_text(const control::PoolRule& rule);

/// For a WorkRow or a ReminderRow.
template <class Row>
void add_last_run(Row& row, const actors::ReminderEntry& entry, base::WallTime now) {
  const actors::AttemptLog log = actors::AttemptLog::in(entry.runs);
  if (!log.kept.empty()) {
    const actors::PastAttempt& last = log.kept.back();
    row.last_outcome = to_string(last.end);
    row.last_why = last.end == actors::AttemptEnd::succeeded ? "" : last.why;
    row.last_ago_ms = std::max<std::int64_t>(
        now.time_since_epoch() / std::chrono::milliseconds{1} - last.ended_ms, 0);
  }
}

[[nodiscard]] control::JobStatus status_of(const actors::FailureNote& note);
/// For a job that has not ended. `attempts` is its AttemptLog.
[[nodiscard]] control::JobStatus status_of(const control::WorkRow& row, base::ByteView attempts,
                                           base::WallTime now);
[[nodiscard]] control::WorkRow row_of(const control::JobStatus& job, std::string sender,
                                      base::WallTime now);

}  // namespace troupe::node
