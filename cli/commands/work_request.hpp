#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/commands/commands.hpp"

// From the words of `troupe work` to its requests, and what its parts share about the replies.

namespace troupe::cli {

/// The node has to give up before this program does, or a partial answer would be lost.
struct WorkAsking {
  explicit WorkAsking(const Context& context);

  Asking asking;
  std::uint32_t wait_ms = 0;
};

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
