#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <utility>

#include "actors/durable/outbox_entries.hpp"

namespace troupe::actors {

/// Watches OutboxEntry::start_by for the jobs of one sender, with one timer.
///
/// Belongs to the actor's turn.
class StartDeadlines {
 public:
  using OnDeadline = std::function<void(const OutboxItem::Key&)>;

  /// Calls `on_deadline` once for each job whose time has come. It must run no handler.
  StartDeadlines(const WorkContext& context, OnDeadline on_deadline)
      : context_(context), on_deadline_(std::move(on_deadline)) {}

  /// Ignores a job without a deadline. Sets no timer, because the actor may not run yet.
  void add(const OutboxItem& item);
  /// Precedes a change of the job's deadline.
  void remove(const OutboxItem& item) { deadlines_.erase({item.entry.start_by, item.key()}); }
  /// Sets the timer for those that were added.
  void watch();
  void stop() { context_.owner.clear_timer(timer_); }

  /// Whether it is too late for the job to begin.
  [[nodiscard]] bool is_missed(const OutboxEntry& entry) const;

 private:
  void on_timer();

  const WorkContext& context_;
  OnDeadline on_deadline_;
  std::set<std::pair<base::WallTime, OutboxItem::Key>> deadlines_;
  base::WallTime timer_at_ = base::WallTime::max();
  std::uint64_t timer_ = 0;
};

}  // namespace troupe::actors
