#include "jobs/admin/stored_schedules.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "jobs/schedule/schedule_checker.hpp"
#include "jobs/schedule/schedule_fields.hpp"

namespace troupe::node {

namespace {

constexpr std::uint32_t schedules_a_page = 200;
constexpr std::size_t listed_runs = 5;

/// Returns false if the store has failed or is late.
actors::Task<bool> serve_checker(const StoredValues& values, ScheduleChecker& checker) {
  for (auto query = checker.wanted(); query; query = checker.wanted()) {
    const auto page = co_await values.page(*query);
    if (!page.ok()) {
      co_return false;
    }
    checker.take(*page);
  }
  co_return true;
}

}  // namespace

actors::Task<base::Result<control::ScheduleList>> list_stored_schedules(
    StoredValues store, control::ListSchedules request) {
  const base::StateStore::PageQuery query{
      control::schedule_prefix + request.prefix, request.after,
      request.limit == 0 ? schedules_a_page : std::min(request.limit, schedules_a_page), true};
  const auto page = co_await store.page(query);
  if (!page.ok()) {
    co_return page.error();
  }
  control::ScheduleList list{.next = page->next};
  for (const base::StateStore::Row& row : page->rows) {
    // One that was removed has no fields, while its last batch is on its way.
    if (row.damage.empty() && row.fields.empty()) {
      continue;
    }
    const auto fields = base::from_wire<ScheduleFields>(row.fields);
    if (!row.damage.empty() || !fields.ok()) {
      list.unknown.push_back(fmt::format("the state of '{}' cannot be read: {}", row.name,
                                         row.damage.empty() ? fields.error().context : row.damage));
    } else if (!fields->course.name.empty()) {
      if (request.checked_runs > 0) {
        ScheduleChecker checker{*fields, request.checked_runs};
        const bool is_read = co_await serve_checker(store, checker);
        // The page ends early, so that this schedule gets the whole time of the next request.
        if (!is_read && !list.schedules.empty()) {
          list.next = control::schedule_prefix + list.schedules.back().name;
          break;
        }
        list.checks.push_back(checker.result(store.system().clock().wall_now()));
      }
      list.schedules.push_back(fields->status(listed_runs));
    }
  }
  co_return list;
}

}  // namespace troupe::node
