#pragma once

#include <string>
#include <vector>

#include "cli/context.hpp"

// The schedules of clients as tables for people, and what other commands say about them.

namespace troupe::cli {

[[nodiscard]] Report schedules_report(const control::ScheduleList& list, base::WallTime now);
/// `messages` has their JSON. It is empty if they are hidden.
[[nodiscard]] Report schedule_details_report(const control::ScheduleStatus& schedule,
                                             const control::ScheduleCheck& check,
                                             const Value::List& messages, base::WallTime now);
[[nodiscard]] Report schedule_batches_report(const control::ScheduleStatus& schedule,
                                             const control::ScheduleCheck& check);
[[nodiscard]] Report run_stages_report(const control::RunStages& run);
/// "it runs next at 2026-12-30T03:00:00Z, in 2h10m", or that it is paused.
[[nodiscard]] std::string schedule_next_text(const control::ScheduleStatus& schedule,
                                             base::WallTime now);

// These two ask the cluster, and have nothing to say if it does not answer.
/// A sentence for each of the first few schedules for the filter's receiver and message whose last
/// run has failed, was refused or was skipped.
[[nodiscard]] std::vector<std::string> troubled_schedule_lines(const control::WorkFilter& filter,
                                                               const Context& context);
/// Empty if there is no such schedule.
[[nodiscard]] std::optional<control::WhyReply> why_of_schedule(const std::string& name,
                                                               const Context& context);
/// It has no name if the list has none for this schedule.
[[nodiscard]] control::ScheduleCheck check_in(const control::ScheduleList& list,
                                              const std::string& name);

}  // namespace troupe::cli
