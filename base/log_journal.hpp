#pragma once

#include <string>
#include <string_view>

#include "base/log_level.hpp"

// systemd's journal takes the priority of a line from a prefix such as "<4>"; see sd-daemon(3).

namespace troupe::base {

/// The prefix for a line on standard error. Empty for `info`, which keeps the unit's priority, and
/// unless standard error is the stream that JOURNAL_STREAM names. Thread-safe.
[[nodiscard]] std::string_view journal_prefix(LogLevel level);

/// The text with that prefix before each of its lines.
[[nodiscard]] std::string with_journal_prefix(LogLevel level, std::string_view text);

/// The level of a line that Log has written, as text or as JSON. `info` for any other line.
[[nodiscard]] LogLevel level_of_log_line(std::string_view line);

}  // namespace troupe::base
