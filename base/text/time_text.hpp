#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.hpp"

namespace troupe::base {

/// Reads numbers with units: "1500ms", "1.5s", "-2m", "1m30s". The units are ns, us or µs, ms, s, m,
/// h and d, larger ones first. Only 0 needs no unit. Empty for any other text.
[[nodiscard]] std::optional<Duration> parse_duration(std::string_view text);
/// The shortest whole number that says the same: "90s", "1500ms".
[[nodiscard]] std::string exact_text(Duration duration);

/// Reads a time of RFC 3339: "2026-12-03T12:25:35.5Z", "2026-12-03 07:25:35-05:00". Empty for any
/// other text, and for a time that WallTime cannot hold: before September 1677, or after April 2262.
[[nodiscard]] std::optional<WallTime> parse_time(std::string_view text);
/// Makes "2026-12-03T00:00:00Z" of a date alone, as the field of a message may have it.
[[nodiscard]] std::string with_midnight(std::string_view text);
/// The text that parse_time() reads.
[[nodiscard]] std::string exact_text(WallTime time);

/// A length of time of any size: `count` units of `num / den` seconds.
struct TimeCount {
  long double count = 0;  ///< holds each integer of 64 bits
  std::int64_t num = 1;
  std::int64_t den = 1;

  /// The count in another unit.
  [[nodiscard]] long double in_unit(std::int64_t other_num, std::int64_t other_den) const;
  [[nodiscard]] long double ns() const { return in_unit(1, std::nano::den); }
};

/// Like parse_duration(), but without its range and its rounding to nanoseconds. A number alone
/// means seconds, as in jobs that clients up to 0.6.0 have stored.
[[nodiscard]] std::optional<TimeCount> parse_far_duration(std::string_view text);
/// Like parse_time(), for all years of four digits. Counts from 1970.
[[nodiscard]] std::optional<TimeCount> parse_far_time(std::string_view text);
/// A finite duration in its own unit if that has a name, and else in seconds. `digits` limits the
/// significant digits of a fraction.
[[nodiscard]] std::string far_duration_text(const TimeCount& duration, int digits);
/// The nearest time within the years 1 to 9999.
[[nodiscard]] std::string far_time_text(const TimeCount& time);

}  // namespace troupe::base
