#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/commands/control.hpp"
#include "cli/context.hpp"

// Batches, jobs, deliveries and reminders as tables for people.

namespace troupe::cli {

[[nodiscard]] Report work_totals_report(const std::vector<control::WorkTotal>& totals);
/// "3 waiting, 1 running, 0 failing", and each further state that has jobs.
[[nodiscard]] std::string job_counts_text(const control::ReceiverLoad& load);
/// What is wrong with the counts of a control::WorkLoadReply, as sentences.
[[nodiscard]] std::vector<std::string> counts_remarks(
    std::int64_t age_ms, const std::vector<control::CountsGap>& partial,
    const std::string& missing_index);
[[nodiscard]] Report work_failures_report(const std::vector<control::FailureGroup>& groups);
/// Has the columns of runs only if one of the rows runs.
[[nodiscard]] Report work_rows_report(const std::vector<control::WorkRow>& rows);
[[nodiscard]] Report work_details_report(const control::WorkDetails& details, base::WallTime now);
[[nodiscard]] Report batches_report(const std::vector<control::BatchStatus>& batches,
                                    base::WallTime now);
[[nodiscard]] Report batch_details_report(const control::BatchStatus& batch, base::WallTime now);
/// 0 if `to` comes first, as the calendars of this machine and of a node may differ.
[[nodiscard]] std::string time_between_text(base::WallTime from, base::WallTime to);
/// Rounded up, so that what is still to come is never "in 0s".
[[nodiscard]] std::string time_until_text(base::WallTime now, base::WallTime time);
/// To the second, in UTC. Empty without a time.
[[nodiscard]] std::string moment_text(const std::optional<base::WallTime>& time);
/// "2/3", or "2" without a limit.
[[nodiscard]] std::string attempts_text(std::uint32_t attempts, std::uint32_t attempts_max);
/// "n2:236,n1:3"
[[nodiscard]] std::string failure_nodes_text(const std::vector<control::NodeFailures>& nodes);
/// "1 job", "2 jobs"
[[nodiscard]] std::string jobs_text(std::uint64_t count);
/// Quoted, if a shell would misread it.
[[nodiscard]] std::string shell_word(const std::string& text);
/// The same for the last word of a command, behind "--" if it looks like an option.
[[nodiscard]] std::string shell_operand(const std::string& text);
/// "Render on n2 for 1m1s, at 12/100 since 58s (film/7@3.18)"
[[nodiscard]] std::string running_job_text(const control::RunningJob& job);

[[nodiscard]] std::string delivery_text(const control::DeliveryRow& row);
[[nodiscard]] std::string reminder_text(const control::ReminderRow& row);
/// "last run REFUSED 3h05m ago: no folder". Empty without an outcome.
[[nodiscard]] std::string last_run_text(const std::string& outcome, std::int64_t ago_ms,
                                        const std::string& why);

}  // namespace troupe::cli
