#include "actors/observe/event_ring.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace troupe::actors {

bool EventRing::ByGroup::operator()(const Incident* a, const Incident* b) const {
  const auto key = [](const Incident* of) {
    return std::tie(of->actor, of->what, of->message, of->sender, of->reason);
  };
  return key(a) < key(b);
}

void EventRing::add(Incident incident) {
  for (std::string* text : {&incident.text, &incident.actor}) {
    if (text->size() > text_bytes_max) {
      *text = text->substr(0, text_bytes_max);
    }
  }
  const base::WallTime now = clock_.wall_now();
  const base::MutexLock lock{mutex_};
  Groups& groups = by_what_[incident.what];
  ++changes_;
  if (const auto known = index_.find(&incident); known != index_.end()) {
    groups.splice(groups.begin(), groups, known->second);
    groups.front().incident.text = std::move(incident.text);
  } else {
    if (index_.size() == groups_max) {
      drop_one();
    }
    groups.push_front({.incident = std::move(incident), .id = changes_, .first = now});
    index_.emplace(&groups.front().incident, groups.begin());
  }
  Group& group = groups.front();
  group.change = changes_;
  group.last = now;
  ++group.count;
}

void EventRing::drop_one() {
  const auto size = [](const auto& entry) { return entry.second.size(); };
  Groups& largest = std::ranges::max_element(by_what_, {}, size)->second;
  index_.erase(&largest.back().incident);
  largest.pop_back();
}

std::vector<EventRing::Group> EventRing::since(std::uint64_t change) const {
  std::vector<Group> found;
  const base::MutexLock lock{mutex_};
  for (const auto& [what, groups] : by_what_) {
    for (auto group = groups.begin(); group != groups.end() && group->change > change; ++group) {
      found.push_back(*group);
    }
  }
  return found;
}

std::vector<EventRing::Group> EventRing::take_for_log(std::size_t count_max) {
  const base::TimePoint now = clock_.now();
  std::vector<Group> found;
  const base::MutexLock lock{mutex_};
  for (auto& [what, groups] : by_what_) {
    std::size_t left = count_max;
    for (Group& group : groups) {
      if (left > 0 && group.logged_count < group.count && group.quiet_until <= now) {
        --left;
        group.logged_count = group.count;
        group.quiet_until = now + log_interval;
        found.push_back(group);
      }
    }
  }
  return found;
}

}  // namespace troupe::actors
