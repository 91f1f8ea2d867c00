#include "jobs/schedule/schedule_sweep.hpp"

#include <algorithm>
#include <utility>

#include "jobs/schedule/schedule_fields.hpp"

namespace troupe::node {

ScheduleSweep::ScheduleSweep(const base::Clock& clock, Host host)
    : clock_(clock), host_(std::move(host)) {}

void ScheduleSweep::tick(std::uint64_t members_version) {
  const base::TimePoint now = clock_.now();
  const base::WallTime origin = clock_.wall_now() - now.time_since_epoch();
  const bool is_set_back = origin + ScheduleFields::clock_skew_max < origin_;
  origin_ = is_set_back ? origin : std::max(origin_, origin);
  if (std::exchange(members_version_, members_version) != members_version || is_set_back) {
    plan_in(delay);
  }
  if (due_ <= now && !is_reading_) {
    due_ = base::time_never;
    read_after({});
  }
}

void ScheduleSweep::take(const Page& page) {
  is_reading_ = false;
  if (!page.ok()) {
    plan_in(repeat_delay);
    return;
  }
  for (const base::StateStore::Row& row : page->rows) {
    const auto fields = base::from_wire<ScheduleFields>(row.fields);
    if (fields.ok() && fields->is_ahead_of(clock_.wall_now())) {
      host_.wake(row.name);
      plan_in(repeat_delay);  // the message may be lost, or reach a node that cannot follow it
    }
  }
  if (!page->next.empty()) {
    read_after(page->next);
  }
}

void ScheduleSweep::plan_in(base::Duration time) {
  due_ = std::min(due_, clock_.now() + time);
}

void ScheduleSweep::read_after(const std::string& name) {
  constexpr std::size_t page_rows = 100;  // heartbeats wait while a page is decoded
  is_reading_ = true;
  host_.list({control::schedule_prefix, name, page_rows, true});
}

}  // namespace troupe::node
