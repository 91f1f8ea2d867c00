#include "node/sleep/expirer.hpp"

#include <algorithm>

#include "base/expiry_list.hpp"
#include "base/log.hpp"

namespace troupe::node {

namespace {

/// Leaves the store to the saves while a backlog expires.
constexpr base::Duration expiry_page_pause = std::chrono::milliseconds{10};

}  // namespace

void Expirer::expect(base::WallTime time) {
  const base::WallTime now = clock_.wall_now();
  const base::WallTime second = std::chrono::ceil<std::chrono::seconds>(time);
  if (time <= now + short_retention && expected_.insert(second).second) {
    // One that is overdue may have failed to start, and must not be woken in a tight loop.
    host_.call_after(second > now ? second - now : std::chrono::seconds{1}, [this, second] {
      expected_.erase(second);
      // Beside an old snapshot, a whole pass would walk through all that was deleted since.
      sweep_from(second - std::chrono::seconds{1});
    });
  }
}

Expirer::Figures Expirer::figures() const {
  Figures present = figures_;
  if (stands_at_) {
    present.lag = std::max(clock_.wall_now() - *stands_at_, base::Duration{});
  }
  return present;
}

void Expirer::sweep_from(base::WallTime time) {
  next_pass_from_ = std::min(time, next_pass_from_.value_or(time));
  if (!std::exchange(is_passing_, true)) {
    tasks_.spawn(run_passes());
  }
}

Task<> Expirer::run_passes() {
  while (next_pass_from_) {
    const base::WallTime from = *next_pass_from_;
    next_pass_from_.reset();
    const base::Result<void> passed = co_await pass(from);
    if (passed.ok()) {
      stands_at_.reset();
    } else {
      // While none is known to wait, the store's own report is enough.
      if (stands_at_ && !std::exchange(is_failing_, true)) {
        base::log(base::LogLevel::warn, "store",
                  "expired batches cannot be deleted, and the node will try again: {}",
                  passed.error().text());
      }
      // A slow database or a full disk may still take a smaller request.
      page_size_ = std::max<std::size_t>(page_size_ / 2, 1);
    }
    if (next_pass_from_) {
      co_await tasks_.delay(expiry_page_pause);
    }
  }
  is_passing_ = false;
}

Task<base::Result<void>> Expirer::pass(base::WallTime from) {
  base::StateStore::DueQuery query{.slots = host_.batch_slots(),
                                   .until = base::ExpiryList::due(clock_.wall_now()),
                                   .after = {base::ExpiryList::due(from)}};
  while (base::ExpiryStore* const store = query.slots.any() ? host_.expiry_store() : nullptr) {
    query.count_max = page_size_;
    const base::Result<Page> page =
        co_await tasks_.ask<Page>(&base::ExpiryStore::list_expired, store, query);
    TROUPE_CO_RETURN_IF_ERROR(page);
    if (!page->empty()) {
      stands_at_ = base::ExpiryList::time_of(page->front().due.time);
      query.after = page->back().due;
    }
    const std::uint64_t woken_before = figures_.woken;
    const base::Result<void> expired = co_await expire(*page);
    if (!expired.ok()) {
      co_return expired;
    }
    is_failing_ = false;
    page_size_ = std::min(page_size_ + page_size_ / 4 + 1, page_size_max);
    if (page->size() != query.count_max) {
      break;
    }
    do {
      co_await tasks_.delay(expiry_page_pause);
    } while (figures_.woken > woken_before && host_.is_backed_up() &&
             host_.expiry_store() != nullptr);
  }
  co_return base::Result<void>{};
}

Task<base::Result<void>> Expirer::expire(const Page& page) {
  base::ExpiryStore* const store = host_.expiry_store();
  // The fields decide, because a stored due time may be too early, and the clock may have gone
  // back.
  const base::WallTime now = clock_.wall_now();
  std::vector<base::StateRemoval> removals;
  bool has_marks = false;
  for (const base::ExpiredState& each : page) {
    // Actors start on this thread. So one that does not run now opens its state after the removal,
    // and one that has run since the read has changed the version, or nothing.
    const std::uint64_t epoch = host_.epoch_of_sleeper(each.due.name);
    if (epoch == 0) {
      (void)host_.wake(each.due.name);  // claims its slot if that is free, and a pass follows
    } else if (!each.fields.empty() && may_delete_ && may_delete_(each.fields, now)) {
      removals.push_back({each.due, each.version, epoch});
      has_marks = has_marks || each.has_marks;
    } else {
      wake(each.due.name);
    }
  }
  if (!removals.empty() && store != nullptr) {
    const auto removed =
        co_await tasks_.ask<std::size_t>(&base::ExpiryStore::remove_unchanged, store, removals);
    if (has_marks) {
      host_.on_marks_removed();  // a request that has failed may have done its work too
    }
    if (removed.ok()) {
      figures_.deleted += *removed;
    } else if (removed.error().code == base::Errc::malformed) {
      // One damaged state must not keep the others for ever. Its start will name it.
      for (const base::StateRemoval& each : removals) {
        wake(each.due.name);
      }
    } else {
      co_return removed.error();
    }
  }
  co_return base::Result<void>{};
}

}  // namespace troupe::node
