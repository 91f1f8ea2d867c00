#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.hpp"

namespace troupe::cli {

/// base::parse_duration(), from 1 ms to a day.
[[nodiscard]] std::optional<base::Duration> parse_timeout(std::string_view text);

/// "800 ms", "12.8 s", "3 min".
[[nodiscard]] std::string duration_text(base::Duration duration);

/// "40us", "2.5ms" or "1.2s"; "-" for a negative time.
[[nodiscard]] std::string ms_text(double ms);

/// "45s", "2h13m", "3d4h"; "-" for a negative number, which means unknown.
[[nodiscard]] std::string uptime_text(std::int64_t milliseconds);

/// "412", "8.1k", "2.0M"; "-" for a negative number, which means unknown.
[[nodiscard]] std::string figure_text(std::int64_t figure);

}  // namespace troupe::cli
