#include "jobs/admin/queue_counts.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"

namespace troupe::node {

namespace {

/// A sum is paid off after so many times its cost, which is 3 %.
constexpr int sum_pace = 33;
/// The pace of sums for which nothing has asked. They find changes of which no node has told.
constexpr int idle_sum_pace = 200;
constexpr base::Duration idle_sum_interval_min = std::chrono::seconds{15};
/// So much unused time is saved up, for a burst of views.
constexpr base::Duration sum_savings_max = std::chrono::seconds{8};
/// A view waits for such a sum, which has some ten thousand marks.
constexpr base::Duration cheap_sum_max = std::chrono::milliseconds{25};
constexpr base::Duration sum_allowance_wait_max = std::chrono::milliseconds{100};
constexpr base::Duration sum_overdue_min = std::chrono::seconds{3};
/// A node that has not ticked for so long was frozen, and another one may be in charge.
constexpr base::Duration charge_lapse = std::chrono::seconds{3};
/// By then the node before has had its next tick, and has given up.
constexpr base::Duration charge_handover = std::chrono::milliseconds{1'500};

/// A stall of the store must not stop the counting for 33 times as long. So a time counts only as
/// far as the marks explain it. If sums stay slow, as among dead rows, their cost rises by degrees,
/// and the pause is about a quarter of the time for which that has lasted.
base::Duration cost_of_sum(const base::MarkSums& sums, base::Duration took,
                           base::Duration took_before, base::Duration cost_before) {
  constexpr base::Duration rise_min = std::chrono::milliseconds{10};
  constexpr base::Duration mark_cost_max = std::chrono::nanoseconds{1'500};
  constexpr base::Duration slow = std::chrono::milliseconds{200};
  constexpr base::Duration unexplained_max = std::chrono::milliseconds{1'500};
  base::Duration explained = std::chrono::milliseconds{1};
  for (const auto& [key, sum] : sums.by_pool) {
    explained += mark_cost_max * static_cast<std::int64_t>(sum.senders);
  }
  if (!sums.missing_index.empty()) {  // it reads all entries
    explained = std::max({explained, took_before, unexplained_max});
  } else if (took_before >= slow) {
    const base::Duration risen = cost_before + std::max(cost_before / 4, rise_min);
    explained = std::max(explained, std::min({took_before, risen, unexplained_max}));
  }
  return std::min(took, explained);
}

}  // namespace

control::WorkLoadReply QueueCounts::Reading::load(base::WallTime now) const {
  using base::JobState;
  constexpr std::chrono::milliseconds ms{1};
  control::WorkLoadReply reply{
      .age_ms = age / ms, .partial = partial, .missing_index = sums.missing_index};
  for (const auto& [key, sum] : sums.by_pool) {
    const auto& [pool, state] = key;
    if (sum.jobs == 0) {
      continue;
    }
    if (reply.receivers.empty() || reply.receivers.back().receiver != pool) {
      reply.receivers.push_back({.receiver = pool, .is_pool = true});
    }
    control::ReceiverLoad& row = reply.receivers.back();
    const auto age_ms = std::max<std::int64_t>(now.time_since_epoch() / ms - sum.oldest_ms, 0);
    switch (state) {
      case JobState::waiting:
        row.waiting = sum.jobs;
        row.oldest_waiting_ms = age_ms;
        break;
      case JobState::failing: row.failing = sum.jobs; break;
      case JobState::paused: row.paused = sum.jobs; break;
      case JobState::scheduled: row.scheduled = sum.jobs; break;
      case JobState::behind_failure: row.behind_failure = sum.jobs; [[fallthrough]];
      case JobState::blocked: row.blocked += sum.jobs; break;
      case JobState::failed: row.failed = sum.jobs; break;
      default: break;  // no mark has the others
    }
    if (state == JobState::waiting || state == JobState::failing || state == JobState::paused) {
      row.oldest_ms = std::max(row.oldest_ms, age_ms);
    }
  }
  return reply;
}

void QueueCounts::tick(bool is_in_charge) {
  const base::TimePoint now = clock_.now();
  const bool is_partial = host_.are_marks_partial();
  {
    const base::MutexLock lock{mutex_};
    // Only the node in charge hears of changes.
    if (const auto before = std::exchange(ticked_at_, now);
        !is_in_charge || now - before > charge_lapse) {
      in_charge_since_ = base::time_never;
      changed_at_ = std::min(changed_at_, sums_ ? summed_at_ : base::time_never);
    }
    if (!is_in_charge) {
      return;
    }
    in_charge_since_ = std::min(in_charge_since_, now);
    // This leaves most of the allowance to the views.
    const base::Duration idle_pause = idle_sum_pace * cost_;
    const bool has_changed = changed_at_ != base::time_never || is_partial != was_partial_;
    if (sums_ && now - summed_at_ < (has_changed ? std::min(idle_pause, idle_sum_interval_min)
                                                 : std::max(idle_pause, idle_sum_interval_min))) {
      return;
    }
  }
  begin_sum();
}

void QueueCounts::note_change() {
  const base::MutexLock lock{mutex_};
  changed_at_ = std::min(changed_at_, clock_.now());
}

std::uint64_t QueueCounts::next_sum() const {
  const base::MutexLock lock{mutex_};
  return ended_ + (open_ ? 2 : 1);
}

bool QueueCounts::pursue(std::uint64_t sum) {
  {
    const base::MutexLock lock{mutex_};
    // News of a change takes a second, so a cheap sum does not wait for it.
    if (ended_ >= sum || (cost_ > cheap_sum_max && changed_at_ == base::time_never)) {
      return false;
    }
  }
  begin_sum();
  const base::TimePoint now = clock_.now();
  const base::MutexLock lock{mutex_};
  return ended_ < sum && cost_ <= cheap_sum_max &&
         (open_ ? now - open_->began < sum_overdue_min
                : allowed_at_ <= now + sum_allowance_wait_max);
}

void QueueCounts::begin_sum() {
  const std::shared_ptr<base::StateStore> store = host_.store();
  const bool is_partial = host_.are_marks_partial();
  {
    const base::MutexLock lock{mutex_};
    if (open_ || clock_.now() < allowed_at_) {
      return;
    }
    open_ = OpenSum{clock_.now(), std::exchange(changed_at_, base::time_never), is_partial};
  }
  if (!store) {
    end_sum(base::Error{base::Errc::closed, "it is not open"});
    return;
  }
  store->sum_marks([weak = weak_from_this()](base::Result<base::MarkSums> sums) {
    if (const auto self = weak.lock()) {
      self->end_sum(std::move(sums));
    }
  });
}

void QueueCounts::end_sum(base::Result<base::MarkSums> sums) {
  const base::TimePoint now = clock_.now();
  const base::MutexLock lock{mutex_};
  TROUPE_CHECK(open_.has_value(), "the store answers each sum once");
  const OpenSum sum = std::exchange(open_, std::nullopt).value_or(OpenSum{});
  ++ended_;
  failure_ = sums.ok() ? "" : sums.error().context;
  if (sums.ok()) {
    const base::Duration took = now - sum.began;
    cost_ = cost_of_sum(*sums, took, std::exchange(took_, took), cost_);
    sums_ = std::move(sums).value();
    summed_at_ = sum.began;
    was_partial_ = sum.is_partial;
  } else {
    changed_at_ = std::min(sum.changed_at, sum.began);
  }
  const base::Duration savings = cost_ <= cheap_sum_max ? sum_savings_max : base::Duration{};
  allowed_at_ = std::max(allowed_at_, sum.began - savings) + sum_pace * cost_;
}

QueueCounts::Reading QueueCounts::read() const {
  const base::TimePoint now = clock_.now();
  const bool is_partial = host_.are_marks_partial();
  const base::MutexLock lock{mutex_};
  Reading reading{sums_.value_or(base::MarkSums{}), now - std::min(now, changed_at_)};
  if (open_) {
    reading.age = std::max(reading.age, now - std::min(open_->began, open_->changed_at));
  }
  if (is_partial || was_partial_) {
    reading.partial.push_back(
        {"upgrade", "jobs of an earlier release or of an import are still being counted"});
  }
  if (!failure_.empty() || (open_ && now - open_->began >= std::max(sum_overdue_min, 5 * cost_))) {
    reading.partial.push_back({"store", "the store has not counted sleeping and failed jobs: " +
                                            (failure_.empty() ? "it is slow" : failure_)});
  } else if (!sums_) {
    reading.partial.push_back({"counting", "sleeping and failed jobs are being counted"});
  }
  return reading;
}

bool QueueCounts::is_in_charge() const {
  const base::TimePoint now = clock_.now();
  const base::MutexLock lock{mutex_};
  return in_charge_since_ <= now - charge_handover && now - ticked_at_ <= charge_lapse;
}

}  // namespace troupe::node
