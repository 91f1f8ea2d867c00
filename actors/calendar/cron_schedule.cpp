#include "actors/calendar/cron_schedule.hpp"

#include "actors/calendar/cron_times.hpp"

namespace troupe::actors {

base::Result<base::WallTime> CronSchedule::next_after(base::WallTime time) const {
  const base::Result<CronTimes> times = CronTimes::of(text, zone);
  if (!times.ok()) {
    return times.error();
  }
  return times->next_after(time);
}

}  // namespace troupe::actors
