#include "actors/calendar/cron_schedule.hpp"

#include "actors/calendar/cron_times.hpp"

namespace troupe::actors {

base::Result<base::WallTime> CronSchedule::next_after(base::WallTime time) const {
  const base::Result<void> checked = CronPattern::check_new(text);
  const base::Result<CronTimes> times = checked.ok() ? CronTimes::of(text, zone) : checked.error();
  TROUPE_RETURN_IF_ERROR(times);
  return times->next_after(time);
}

}  // namespace troupe::actors
