#pragma once

#include <string>

#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors {

/// Recurring times of the calendar, for Actor::remind():
///
///   CronSchedule{"0 3 * * mon-fri", "Europe/Berlin"}
///
/// It may be a field of a message or of a state. docs/schedules.md has the syntax, and the rules
/// for summer time.
struct CronSchedule {
  /// Minute, hour, day of the month, month and day of the week, or a word such as "@daily".
  std::string text{};
  /// A name of the IANA time zone database.
  std::string zone = "UTC";
  TROUPE_MESSAGE(CronSchedule, text, zone)

  /// The first of its times that is later than `time`. Fails with `invalid_argument` if the text is
  /// wrong or never matches, or if this machine does not know the zone. Thread-safe.
  [[nodiscard]] base::Result<base::WallTime> next_after(base::WallTime time) const;

  bool operator==(const CronSchedule&) const = default;
};

}  // namespace troupe::actors
