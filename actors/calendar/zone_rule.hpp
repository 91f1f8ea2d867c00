#pragma once

#include <chrono>
#include <optional>
#include <string_view>

#include "base/errors.hpp"

namespace troupe::actors {

/// The yearly rule at the end of a zone's file, such as "WET0WEST,M3.5.0/1,M10.5.0". It holds from
/// the last change that the file lists (RFC 9636, section 3.3).
///
/// Thread-safe. cctz 2.3 misreads the rule unless the file also lists two years of it, and slim
/// files do not.
class ZoneRule {
 public:
  /// Takes the bytes of a file. Empty if that has no rule. Fails with `malformed`.
  [[nodiscard]] static base::Result<std::optional<ZoneRule>> of_file(std::string_view file);

  [[nodiscard]] bool holds_at(std::chrono::sys_seconds instant) const { return instant >= from_; }
  /// How far the local clock is ahead of UTC.
  [[nodiscard]] std::chrono::seconds offset_at(std::chrono::sys_seconds instant) const;

 private:
  /// When summer time begins or ends in each year.
  struct Change {
    enum class Form : char { weekday, day_without_leap_day, day };
    Form form = Form::weekday;
    unsigned month = 0;
    unsigned week = 0;  ///< 5: the last
    unsigned day = 0;   ///< of the week, or of the year
    std::chrono::seconds time{};

    [[nodiscard]] std::chrono::sys_seconds in(std::chrono::year year,
                                              std::chrono::seconds offset_before) const;
  };
  struct Summer {
    std::chrono::seconds offset{};
    Change begin{};
    Change end{};
  };
  class Parser;

  std::chrono::sys_seconds from_ = std::chrono::sys_seconds::min();
  std::chrono::seconds offset_{};
  std::optional<Summer> summer_;
};

}  // namespace troupe::actors
