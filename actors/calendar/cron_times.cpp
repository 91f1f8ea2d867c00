#include "actors/calendar/cron_times.hpp"

#include <algorithm>

namespace troupe::actors {

base::Result<CronTimes> CronTimes::of(std::string_view text, const std::string& zone) {
  const base::Result<CronPattern> pattern = CronPattern::parse(text);
  TROUPE_RETURN_IF_ERROR(pattern);
  base::Result<TimeZone> found = TimeZone::find(zone);
  TROUPE_RETURN_IF_ERROR(found);
  return CronTimes{pattern.value(), std::move(found).value()};
}

base::WallTime CronTimes::next_after(base::WallTime time) const {
  using std::chrono::floor, std::chrono::minutes, std::chrono::seconds;
  const auto after = floor<seconds>(time);
  const auto local = zone_.local_time(after);
  const bool has_every_hour = pattern_.has_every_hour();
  // If the clock is about to be set back, readings before the present one come again.
  const TimeZone::Instants present = zone_.instants_of(local);
  auto reading = pattern_.first_from(floor<minutes>(local - (present.last - present.first)));

  constexpr auto end = floor<seconds>(base::WallTime::max());
  auto next = end;
  for (;; reading = pattern_.first_from(reading + minutes{1})) {
    const TimeZone::Instants instants = zone_.instants_of(reading);
    if (has_every_hour && instants.is_skipped) {
      continue;
    }
    if (instants.first > after) {
      next = std::min(next, instants.first);
      return next < end ? base::WallTime{next} : base::WallTime::max();
    }
    if (has_every_hour && instants.last > after) {
      next = std::min(next, instants.last);
    }
  }
}

}  // namespace troupe::actors
