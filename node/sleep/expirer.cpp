#include "node/sleep/expirer.hpp"

#include <algorithm>

#include "base/expiry_list.hpp"
#include "base/log.hpp"

namespace troupe::node {

namespace {

/// Leaves the store to the saves while a backlog expires.
constexpr base::Duration expiry_page_pause = std::chrono::milliseconds{10};

base::Result<std::vector<base::ExpiredState>> without_fields(
    const base::Result<std::vector<base::StateStore::Due>>& page) {
  if (!page.ok()) {
    return page.error();
  }
  std::vector<base::ExpiredState> all;
  for (const base::StateStore::Due& due : page.value()) {
    all.push_back({due});
  }
  return all;
}

}  // namespace

template <class Take>
auto Expirer::posted(Take take) const {
  return [post = post_, take = std::move(take)](auto answer) {
    post([take, kept = std::move(answer)] { take(kept); });
  };
}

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
  if (std::exchange(is_passing_, true)) {
    next_pass_from_ = std::min(time, next_pass_from_.value_or(time));
    return;
  }
  query_.slots = host_.batch_slots();
  query_.after = {base::ExpiryList::due(time)};
  query_.until = base::ExpiryList::due(clock_.wall_now());
  read_page();
}

void Expirer::read_page() {
  base::StateStore* const store = query_.slots.any() ? host_.open_store() : nullptr;
  if (store == nullptr) {
    stands_at_.reset();
    end_pass();
  } else if (has_woken_ && host_.is_backed_up()) {
    host_.call_after(expiry_page_pause, [this] { read_page(); });
  } else if (auto* const expiring = dynamic_cast<base::ExpiryStore*>(store)) {
    expiring->list_expired(query_, posted([this](const auto& page) { on_page(page); }));
  } else {
    store->list_due(query_, posted([this](const auto& page) { on_page(without_fields(page)); }));
  }
}

void Expirer::on_page(const base::Result<Page>& page) {
  if (!page.ok()) {
    fail(page.error());
    return;
  }
  has_woken_ = false;
  has_more_ = page->size() == query_.count_max;
  if (!page->empty()) {
    stands_at_ = base::ExpiryList::time_of(page->front().due.time);
    query_.after = page->back().due;
  }
  auto* const store = dynamic_cast<base::ExpiryStore*>(host_.open_store());
  // The fields decide, because a stored due time may be too early, and the clock may have gone
  // back.
  const base::WallTime now = clock_.wall_now();
  std::vector<base::StateRemoval> removals;
  bool has_marks = false;
  for (const base::ExpiredState& each : page.value()) {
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
  if (removals.empty() || store == nullptr) {
    end_page();
  } else {
    remove(*store, std::move(removals), has_marks);
  }
}

void Expirer::remove(base::ExpiryStore& store, std::vector<base::StateRemoval> removals,
                     bool has_marks) {
  auto take = [this, removals, has_marks](const base::Result<std::size_t>& removed) {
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
      fail(removed.error());
      return;
    }
    end_page();
  };
  store.remove_unchanged(std::move(removals), posted(std::move(take)));
}

void Expirer::wake(const std::string& name) {
  if (host_.wake(name)) {
    ++figures_.woken;
    has_woken_ = true;
  }
}

void Expirer::end_page() {
  is_failing_ = false;
  query_.count_max = std::min(query_.count_max + query_.count_max / 4 + 1, page_size_max);
  if (has_more_) {
    host_.call_after(expiry_page_pause, [this] { read_page(); });
  } else {
    stands_at_.reset();
    end_pass();
  }
}

void Expirer::fail(const base::Error& error) {
  // While none is known to wait, the store's own report is enough.
  if (stands_at_ && !std::exchange(is_failing_, true)) {
    base::log(base::LogLevel::warn, "store",
              "expired batches cannot be deleted, and the node will try again: {}", error.text());
  }
  // A slow database or a full disk may still take a smaller request.
  query_.count_max = std::max<std::size_t>(query_.count_max / 2, 1);
  end_pass();
}

void Expirer::end_pass() {
  is_passing_ = false;
  has_woken_ = false;
  if (const auto from = std::exchange(next_pass_from_, std::nullopt)) {
    host_.call_after(expiry_page_pause, [this, time = *from] { sweep_from(time); });
  }
}

}  // namespace troupe::node
