#include "registry/membership/detours.hpp"

#include <algorithm>
#include <ranges>
#include <set>

#include "registry/membership/leavers.hpp"

namespace troupe::registry {

namespace {

/// A request stays small. The other ends of further links report them, too.
constexpr std::size_t reported_detours_max = 16;

/// The links between `members` of which at least one end reports that they are broken.
std::set<BrokenLink> reported_links(const std::vector<Member>& members,
                                    const std::vector<Life>& lives) {
  const auto stays = [&](const base::NodeId& id) {
    const auto member = std::ranges::find(members, id, &Member::id);
    return member != members.end() && !member->leaving;
  };
  std::set<BrokenLink> links;
  for (const Life& life : lives) {
    for (const base::NodeId& peer : life.presence.unreached.value_or(std::vector<base::NodeId>{})) {
      if (peer != life.id && stays(life.id) && stays(peer)) {
        links.insert(std::minmax(life.id, peer));
      }
    }
  }
  return links;
}

}  // namespace

void Detours::note_detour(const base::NodeId& member, base::TimePoint now) {
  (void)current(now);
  detours_.try_emplace(member, Detour{now, now, now}).first->second.last = now;
}

std::vector<base::NodeId> Detours::current(base::TimePoint now) {
  std::erase_if(detours_, [&](const auto& each) { return now - each.second.last > time_max_ / 2; });
  return std::ranges::to<std::vector>(std::views::keys(detours_));
}

std::vector<base::NodeId> Detours::report() const {
  std::vector<base::NodeId> members;
  for (const auto& [member, detour] : detours_) {
    // One late answer is no broken link. Yet all links of a fault are reported before any counts.
    if (detour.last - detour.first >= time_max_ / 5 && members.size() < reported_detours_max) {
      members.push_back(member);
    }
  }
  return members;
}

bool Detours::is_broken(const base::NodeId& member) const {
  const auto at = detours_.find(member);
  return at != detours_.end() && at->second.last - at->second.counted_from >= time_max_;
}

/// The links will come back one after another, and the last ones must not expel anybody.
void Detours::count_anew() {
  for (auto& [member, detour] : detours_) {
    detour.counted_from = detour.last;
  }
}

std::vector<base::NodeId> Detours::winners(const Member& self, const std::vector<Member>& members,
                                           const std::vector<Life>& lives, std::size_t waiting) {
  // A member without an incarnation holds no names, and may need this node to reach the store.
  std::vector<Member> living;
  for (const Life& life : lives) {
    const auto member = std::ranges::find(members, life.id, &Member::id);
    if (member != members.end() && is_live(*member)) {
      living.push_back(*member);
    }
  }
  const std::set<BrokenLink> links = reported_links(living, lives);
  std::vector<base::NodeId> peers;
  for (const Member& other : living) {
    if (links.contains(std::minmax(self.id, other.id))) {
      peers.push_back(other.id);
    }
  }
  if (peers.empty()) {
    return {};
  }
  const auto leavers = choose_leavers(living, links, waiting);
  if (!leavers) {
    count_anew();
    return {};
  }
  // This node leaves only for a link that it has found broken itself, and whose other end stays.
  const auto wins = [&](const base::NodeId& id) { return is_broken(id) && !leavers->contains(id); };
  return leavers->contains(self.id) && std::ranges::any_of(peers, wins)
             ? peers
             : std::vector<base::NodeId>{};
}

}  // namespace troupe::registry
