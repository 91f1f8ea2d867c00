#include "registry/membership/detours.hpp"

#include <algorithm>

namespace troupe::registry {

namespace {

/// Whether other members can start all kinds of this one.
bool is_replaceable(const Member& member, const std::vector<Member>& members) {
  return std::ranges::all_of(member.hosts, [&](const std::string& kind) {
    return std::ranges::any_of(members, [&](const Member& other) {
      return other.id != member.id && is_live(other) && !other.leaving && !other.cordoned &&
             does_host(other, kind);
    });
  });
}

bool gives_way(const Member& self, const Member& other, const std::vector<Member>& members) {
  if (self.leaving || other.leaving) {
    return false;  // the link is soon not needed
  }
  // Both ends of the broken link decide this alone, and exactly one of them must leave.
  const bool is_self_replaceable = is_replaceable(self, members);
  if (is_self_replaceable != is_replaceable(other, members)) {
    return is_self_replaceable;  // the only host of a kind stays
  }
  return is_older(other.id, self.id);
}

}  // namespace

void Detours::note_detour(const base::NodeId& member, base::TimePoint now) {
  (void)current(now);
  detours_.try_emplace(member, Detour{now, now}).first->second.last = now;
}

std::vector<base::NodeId> Detours::current(base::TimePoint now) {
  std::erase_if(detours_, [&](const auto& each) { return now - each.second.last > time_max_ / 2; });
  std::vector<base::NodeId> members;
  members.reserve(detours_.size());
  for (const auto& [member, detour] : detours_) {
    members.push_back(member);
  }
  return members;
}

std::optional<base::NodeId> Detours::winner(const Member& self, const std::vector<Member>& members,
                                            const std::vector<Life>& lives) {
  // In a network that is cut in many places, too few nodes would be left.
  if (detours_.size() > 1 && 2 * detours_.size() + 1 >= lives.size()) {
    for (auto& [member, detour] : detours_) {
      detour.first = detour.last;  // the links will come back one after another
    }
    return std::nullopt;
  }
  for (const Member& other : members) {
    const auto detour = detours_.find(other.id);
    const bool is_broken =
        detour != detours_.end() && detour->second.last - detour->second.first >= time_max_;
    // A member without a life holds no names, and may need this node to reach the store.
    if (is_broken && is_live(other) && std::ranges::count(lives, other.id, &Life::id) != 0 &&
        gives_way(self, other, members)) {
      return other.id;
    }
  }
  return std::nullopt;
}

}  // namespace troupe::registry
