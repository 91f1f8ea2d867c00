#pragma once

#include <string>
#include <vector>

#include "cli/context.hpp"

// Jobs, deliveries and reminders as tables for people.

namespace troupe::cli {

[[nodiscard]] Report work_totals_report(const std::vector<control::WorkTotal>& totals);
[[nodiscard]] Report work_failures_report(const std::vector<control::FailureGroup>& groups);
/// Has the columns of runs only if one of the rows runs.
[[nodiscard]] Report work_rows_report(const std::vector<control::WorkRow>& rows);
[[nodiscard]] Report work_details_report(const control::WorkDetails& details);
/// "Render on n2 for 1m1s, at 12/100 since 58s (film/7@3.18)"
[[nodiscard]] std::string running_job_text(const control::RunningJob& job);

}  // namespace troupe::cli
