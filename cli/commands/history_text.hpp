#pragma once

#include <vector>

#include "cli/context.hpp"

// Ended jobs, attempts and the runs of schedules as tables for people.

namespace troupe::cli {

/// The largest groups, or in the format wide all. Those that have ended jobs for good come first.
[[nodiscard]] Report job_failures_report(std::vector<control::JobFailures> groups,
                                         base::WallTime now, Format format);
[[nodiscard]] Report ended_jobs_report(const std::vector<control::JobStatus>& jobs,
                                       base::WallTime now);
/// With the attempt that runs. The output of the attempts is in its remarks.
[[nodiscard]] Report attempts_report(const control::JobStatus& job, base::WallTime now);
[[nodiscard]] Report schedule_runs_report(const std::vector<control::JobAttempt>& runs);
/// Whether job_failures_report() would have a row.
[[nodiscard]] bool has_job_failures(const std::vector<control::JobFailures>& groups);

}  // namespace troupe::cli
