#pragma once

#include <string>

#include "cli/commands/commands.hpp"

// The parts of `troupe work`, among which work_command.cpp chooses.

namespace troupe::cli {

/// Without --limit.
inline constexpr std::uint64_t work_rows_in_table = 20;
/// How many rows a list prints at most.
[[nodiscard]] std::uint64_t rows_limit(const WorkCommand& command, const Output& output);

/// `ls`.
[[nodiscard]] Done list_open_work(const WorkCommand& command, control::WorkFilter filter,
                                  Context& context);
/// `ls --ended`, and its narrower forms.
[[nodiscard]] Done list_ended_jobs(const WorkCommand& command, const control::WorkFilter& filter,
                                   Context& context);
/// The value of `ls --ended -o json`.
[[nodiscard]] Value ended_jobs_value(const control::EndedJobs& page);
/// `show ID`.
[[nodiscard]] Done show_work(const std::string& id, Context& context);
/// `logs ID`.
[[nodiscard]] Done print_job_output(const WorkCommand& command, Context& context);
/// `ls --behind-failure`.
[[nodiscard]] Done list_blocked_batches(const WorkCommand& command,
                                        const control::WorkFilter& filter, Context& context);
/// `retry --failed` and `accept --failed`.
[[nodiscard]] Done steer_failed_jobs(const WorkCommand& command, const control::WorkFilter& filter,
                                     Context& context);
/// Before a cancel of whole batches: names and counts those that end with them.
[[nodiscard]] Checked<void> announce_later_stages(const control::WorkFilter& batches,
                                                  const Context& context);
/// `cancel --prefix`.
[[nodiscard]] Done cancel_by_prefix(const WorkCommand& command, Context& context);
/// `retry`, `cancel` and `run` with ids or a filter.
[[nodiscard]] Done change_work(const WorkCommand& command, const control::WorkFilter& filter,
                               Context& context);

}  // namespace troupe::cli
