#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/commands/commands.hpp"

// The parts of `troupe work`, among which work_command.cpp chooses, and what they share.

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

/// With more time than other commands have, unless --timeout is given.
[[nodiscard]] Asking work_asking(const Context& context);
/// The node has to give up before this program does, or a partial answer would be lost.
[[nodiscard]] std::uint32_t work_wait_ms(const Context& context);

/// Asks the control service with these two times.
template <class Message>
[[nodiscard]] Checked<typename Message::Reply> ask_work(const Context& context,
                                                        const Message& message) {
  if constexpr (requires { message.wait_ms; }) {
    Message timed = message;
    timed.wait_ms = work_wait_ms(context);
    return ask_control(work_asking(context), timed);
  } else {
    return ask_control(work_asking(context), message);
  }
}

/// The time may lack its zone, which is then UTC, its seconds, or its time of day.
[[nodiscard]] std::optional<base::WallTime> parse_wall_time(const std::string& text);

[[nodiscard]] Checked<control::WorkFilter> work_filter_of(const WorkCommand& command,
                                                          base::WallTime now);
/// Whether these two fields of the filter hold.
[[nodiscard]] bool has_receiver_and_message(const control::WorkFilter& filter,
                                            const std::string& receiver,
                                            const std::string& message);

/// Appends the sentences that `all` lacks.
void append_new(std::vector<std::string>& all, const std::vector<std::string>& more);
/// report_unanswered() and report_unknown().
ExitCode report_gaps(const std::vector<std::string>& unanswered,
                     const std::vector<std::string>& unknown, Output& output);

/// Much faster than to_value(), which encodes and decodes.
[[nodiscard]] Value::Object fields_of(const control::WorkRow& row);
/// Without its input and its reply, which are MessagePack. The code of a refusal is a name.
[[nodiscard]] Value job_value(const control::JobStatus& job);

}  // namespace troupe::cli
