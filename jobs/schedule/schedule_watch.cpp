#include "jobs/schedule/schedule_watch.hpp"

#include <algorithm>
#include <utility>

#include "jobs/schedule/schedule_fields.hpp"

namespace troupe::node {

std::vector<ScheduleWatch::Finding> ScheduleWatch::troubled() {
  const base::MutexLock lock{mutex_};
  wanted_until_ = clock_.now() + wanted_for;
  return troubled_;
}

void ScheduleWatch::tick(std::size_t members) {
  const base::TimePoint now = clock_.now();
  {
    const base::MutexLock lock{mutex_};
    if (now >= wanted_until_) {
      troubled_.clear();  // or the next reader would get an old result
      return;
    }
  }
  if (due_ <= now) {
    due_ = base::time_never;
    began_ = now;
    members_ = members;
    read_schedules();
  }
}

void ScheduleWatch::read_schedules() {
  constexpr std::size_t page_rows = 100;  // heartbeats wait while a page is decoded
  list_({control::schedule_prefix, after_, page_rows, true});
}

void ScheduleWatch::take(const Page& page) {
  if (!page.ok()) {
    end_round();
    return;
  }
  rows_ += page->rows.size();
  if (checkers_.empty()) {
    after_ = page->next;
    for (const base::StateStore::Row& row : page->rows) {
      if (const auto fields = base::from_wire<ScheduleFields>(row.fields);
          fields.ok() && fields->course.next) {
        checkers_.emplace_back(*fields, 1);
      }
    }
  } else {
    checkers_.front().take(*page);
  }
  go_on();
}

void ScheduleWatch::go_on() {
  for (; !checkers_.empty() && found_.size() < troubled_max; checkers_.pop_front()) {
    const ScheduleChecker& checker = checkers_.front();
    if (auto query = checker.wanted()) {
      list_(std::move(*query));
      return;
    }
    // By the time of the round's beginning, or a slow round would find schedules late.
    const control::ScheduleCheck check =
        checker.result(clock_.wall_now() - (clock_.now() - began_));
    if (!check.trouble.empty()) {
      found_.push_back({check.name, checker.schedule().to, check.trouble});
    }
  }
  if (!after_.empty() && found_.size() < troubled_max) {
    read_schedules();
    return;
  }
  {
    const base::MutexLock lock{mutex_};
    troubled_.swap(found_);
  }
  end_round();
}

void ScheduleWatch::end_round() {
  checkers_.clear();
  found_.clear();
  after_.clear();
  const auto all_rows = static_cast<std::int64_t>(std::exchange(rows_, 0) * members_);
  due_ = clock_.now() + std::clamp(all_rows * rest_a_row, rest_min, rest_max);
}

}  // namespace troupe::node
