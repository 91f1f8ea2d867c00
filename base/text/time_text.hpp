#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/clock.hpp"

namespace troupe::base {

/// Reads numbers with units: "1500ms", "1.5s", "-2m", "1m30s". The units are ns, us or µs, ms, s, m,
/// h and d, larger ones first. A number alone means seconds. Empty for any other text.
[[nodiscard]] std::optional<Duration> parse_duration(std::string_view text);
/// The shortest whole number that says the same: "90s", "1500ms".
[[nodiscard]] std::string exact_text(Duration duration);

/// Reads a time of RFC 3339: "2026-12-03T12:25:35.5Z", "2026-12-03 07:25:35-05:00". Empty for any
/// other text, and for a time that WallTime cannot hold: before September 1677, or after April 2262.
[[nodiscard]] std::optional<WallTime> parse_time(std::string_view text);
/// The text that parse_time() reads.
[[nodiscard]] std::string exact_text(WallTime time);

}  // namespace troupe::base
