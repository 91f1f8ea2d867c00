#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "actors/calendar/cron_pattern.hpp"
#include "actors/calendar/time_zone.hpp"
#include "base/clock.hpp"

namespace troupe::actors {

/// The instants of a cron pattern in a time zone. Thread-safe.
///
/// When the local clock jumps, a pattern with chosen hours comes once: at the jump if its reading
/// is skipped, and in the first pass if it is repeated. A pattern for every hour keeps its rhythm:
/// it comes whenever the clock shows a reading that matches.
class CronTimes {
 public:
  /// Fails as CronPattern::parse() and TimeZone::find() do.
  [[nodiscard]] static base::Result<CronTimes> of(std::string_view text, const std::string& zone);

  /// WallTime::max() if the next instant lies beyond that.
  [[nodiscard]] base::WallTime next_after(base::WallTime time) const;

 private:
  CronTimes(const CronPattern& pattern, TimeZone zone)
      : pattern_(pattern), zone_(std::move(zone)) {}

  CronPattern pattern_;
  TimeZone zone_;
};

}  // namespace troupe::actors
