#include "actors/system/former_subscribers.hpp"

#include <utility>

namespace troupe::actors {

void FormerSubscribers::note_end(std::string_view name, std::uint64_t epoch, bool leaves_gap) {
  const base::MutexLock lock{mutex_};
  if (newer_.size() >= names_min) {
    older_ = std::exchange(newer_, {});
  }
  newer_[std::hash<std::string_view>{}(name)] = {epoch, leaves_gap};
}

std::optional<bool> FormerSubscribers::has_gap(std::string_view name, std::uint64_t epoch) const {
  const std::size_t key = std::hash<std::string_view>{}(name);
  const base::MutexLock lock{mutex_};
  const Ends& ends = newer_.contains(key) ? newer_ : older_;
  const auto end = ends.find(key);
  // With another epoch, the name may have subscribed on another node since.
  if (end == ends.end() || (!end->second.leaves_gap && end->second.epoch != epoch)) {
    return std::nullopt;
  }
  return end->second.leaves_gap;
}

}  // namespace troupe::actors
