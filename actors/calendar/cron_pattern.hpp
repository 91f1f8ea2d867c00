#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "base/errors.hpp"

namespace troupe::actors {

/// The readings of a clock that a cron expression matches. It knows no time zone.
///
/// Follows crontab(5): if both fields of days are restricted, a day has to match only one of them.
/// A field that begins with `*` is not restricted. `L` is the last day of a month.
class CronPattern {
 public:
  using LocalMinutes = std::chrono::local_time<std::chrono::minutes>;

  /// Fails with `invalid_argument`, and names the position of the mistake, counted from 1. Also
  /// fails for a text that matches no date. `is_new`: see check_new().
  [[nodiscard]] static base::Result<CronPattern> parse(std::string_view text, bool is_new = false);
  /// For a text that is not stored yet. It also fails for weekdays such as "mon/2", which parse()
  /// counts up to Sunday, and other schedulers up to Saturday.
  [[nodiscard]] static base::Result<void> check_new(std::string_view text);

  /// The first match that is not before `from`.
  [[nodiscard]] LocalMinutes first_from(LocalMinutes from) const;
  [[nodiscard]] bool has_every_hour() const;

 private:
  CronPattern() = default;

  [[nodiscard]] bool has_day(std::chrono::local_days day) const;
  [[nodiscard]] bool has_any_date() const;

  // Bit n stands for the value n.
  std::uint64_t minutes_ = 0;
  std::uint64_t hours_ = 0;
  std::uint64_t days_ = 0;
  std::uint64_t months_ = 0;
  std::uint64_t weekdays_ = 0;
  bool takes_either_day_ = false;
};

}  // namespace troupe::actors
