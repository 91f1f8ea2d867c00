#include "actors/scheduler/timers.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::actors {

namespace {

constexpr std::uint32_t heap_children = 4;

constexpr Timers::Id make_id(std::uint32_t slot, std::uint32_t generation) {
  return (static_cast<Timers::Id>(generation) << 32U) | slot;
}

}  // namespace

Timers::Id Timers::add(base::TimePoint due, Action action) {
  std::shared_ptr<const Waker> waker;
  Id id = 0;
  {
    base::MutexLock lock(mutex_);
    std::uint32_t slot = 0;
    if (free_.empty()) {
      slot = static_cast<std::uint32_t>(timers_.size());
      timers_.emplace_back();
    } else {
      slot = free_.back();
      free_.pop_back();
    }
    timers_[slot].action = std::move(action);
    id = make_id(slot, timers_[slot].generation);
    heap_.push_back({due, ++added_, slot});
    move_up(static_cast<std::uint32_t>(heap_.size() - 1));
    if (due < told_) {
      told_ = due;
      waker = waker_;
    }
  }
  if (waker) {
    (*waker)(due);
  }
  return id;
}

bool Timers::cancel(Id id) {
  Action dropped;  // destroyed after the lock is released, because it may run user code
  base::MutexLock lock(mutex_);
  const auto slot = static_cast<std::uint32_t>(id);
  if (slot >= timers_.size() || timers_[slot].generation != id >> 32U) {
    return false;
  }
  dropped = remove(slot);
  return true;
}

void Timers::set_slack(Id id, base::Duration slack) {
  base::MutexLock lock(mutex_);
  const auto slot = static_cast<std::uint32_t>(id);
  if (slot < timers_.size() && timers_[slot].generation == id >> 32U) {
    heap_[timers_[slot].place].slack_seconds = static_cast<std::uint32_t>(
        std::clamp<std::int64_t>(slack / std::chrono::seconds{1}, 0, UINT32_MAX));
  }
}

base::TimePoint Timers::next_deadline() const {
  base::MutexLock lock(mutex_);
  base::TimePoint next = base::time_never;
  for (const Entry& entry : heap_) {
    next = std::min(next, base::later(entry.due, std::chrono::seconds{entry.slack_seconds}));
  }
  return next;
}

std::size_t Timers::run_due(base::TimePoint now) {
  const std::size_t count_max = size();
  std::size_t count = 0;
  for (; count < count_max; ++count) {
    Action action;
    {
      base::MutexLock lock(mutex_);
      if (heap_.empty() || heap_.front().due > now) {
        break;
      }
      action = remove(heap_.front().slot);
    }
    action();
  }
  return count;
}

base::TimePoint Timers::next_due() const {
  base::MutexLock lock(mutex_);
  told_ = heap_.empty() ? base::time_never : heap_.front().due;
  return told_;
}

void Timers::set_waker(Waker waker) {
  auto shared = waker ? std::make_shared<const Waker>(std::move(waker)) : nullptr;
  base::MutexLock lock(mutex_);
  waker_.swap(shared);
}

std::size_t Timers::size() const {
  base::MutexLock lock(mutex_);
  return heap_.size();
}

void Timers::put(std::uint32_t place, const Entry& entry) {
  heap_[place] = entry;
  timers_[entry.slot].place = place;
}

void Timers::move_up(std::uint32_t place) {
  const Entry entry = heap_[place];
  while (place > 0) {
    const std::uint32_t parent = (place - 1) / heap_children;
    if (heap_[parent] < entry) {
      break;
    }
    put(place, heap_[parent]);
    place = parent;
  }
  put(place, entry);
}

void Timers::move_down(std::uint32_t place) {
  const Entry entry = heap_[place];
  while (std::size_t{place} * heap_children + 1 < heap_.size()) {
    const auto first = heap_.begin() + std::ptrdiff_t{place} * heap_children + 1;
    const auto child =
        std::min_element(first, std::ranges::next(first, heap_children, heap_.end()));
    if (entry < *child) {
      break;
    }
    put(place, *child);
    place = static_cast<std::uint32_t>(child - heap_.begin());
  }
  put(place, entry);
}

Timers::Action Timers::remove(std::uint32_t slot) {
  Timer& timer = timers_[slot];
  const std::uint32_t place = timer.place;
  const Entry last = heap_.back();
  heap_.pop_back();
  if (last.slot != slot) {
    put(place, last);
    move_up(place);
    move_down(timers_[last.slot].place);
  }
  if (++timer.generation == 0) {
    timer.generation = 1;
  }
  free_.push_back(slot);
  return std::exchange(timer.action, nullptr);
}

}  // namespace troupe::actors
