#include "actors/durable/start_deadlines.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

/// The calendar may jump, and timers do not follow it.
constexpr base::Duration deadline_poll_interval_max = std::chrono::minutes{1};

}  // namespace

void StartDeadlines::add(const OutboxItem& item) {
  if (item.entry.start_by != base::WallTime{}) {
    deadlines_.emplace(item.entry.start_by, item.key());
  }
}

void StartDeadlines::watch() {
  if (deadlines_.empty() || deadlines_.begin()->first >= timer_at_) {
    return;
  }
  stop();
  const base::WallTime now = context_.owner.clock().wall_now();
  timer_at_ = deadlines_.begin()->first;
  timer_ =
      context_.owner.set_timer(std::min(std::max(timer_at_, now) - now, deadline_poll_interval_max),
                               InTurn::while_running, [this] { on_timer(); });
}

void StartDeadlines::on_timer() {
  timer_ = 0;
  timer_at_ = base::WallTime::max();
  const base::WallTime now = context_.owner.clock().wall_now();
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    on_deadline_(deadlines_.extract(deadlines_.begin()).value().second);
  }
  watch();
  context_.committer.skip_comparison();
}

bool StartDeadlines::is_missed(const OutboxEntry& entry) const {
  return entry.start_by != base::WallTime{} && !has_run(entry) &&
         entry.start_by <= context_.owner.clock().wall_now();
}

}  // namespace troupe::actors
