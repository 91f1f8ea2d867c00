#include "registry/membership/leavers.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "registry/member.hpp"

namespace troupe::registry {

namespace {

/// The search is exponential, and runs on the cluster thread. So many steps find each result in a
/// cluster of up to 17 nodes.
constexpr int search_steps_max = 256;

using Leavers = std::set<base::NodeId>;
/// The peers that each member does not reach. It lacks members without any.
using LostPeers = std::map<base::NodeId, Leavers>;

LostPeers lost_peers(const std::set<BrokenLink>& links, const Leavers& leavers) {
  LostPeers lost;
  for (const auto& [a, b] : links) {
    if (!leavers.contains(a) && !leavers.contains(b)) {
      lost[a].insert(b);
      lost[b].insert(a);
    }
  }
  return lost;
}

base::NodeId worst_member(std::vector<Member> members, const Leavers& leavers,
                          const LostPeers& lost) {
  // Of the two hosts of a kind, the second is no longer replaceable once the first leaves.
  std::erase_if(members, [&](const Member& member) { return leavers.contains(member.id); });
  std::ranges::sort(members, [&](const Member& a, const Member& b) {
    const auto count = [&](const Member& one) {
      return lost.contains(one.id) ? lost.at(one.id).size() : 0;
    };
    return count(a) != count(b) ? count(a) > count(b) : is_older(b.id, a.id);
  });
  const auto replaceable = std::ranges::find_if(members, [&](const Member& member) {
    return lost.contains(member.id) && is_replaceable(member, members);
  });
  return replaceable != members.end() ? replaceable->id : members.front().id;
}

}  // namespace

bool is_replaceable(const Member& member, const std::vector<Member>& members) {
  return std::ranges::all_of(member.hosts, [&](const std::string& kind) {
    return std::ranges::any_of(members, [&](const Member& other) {
      return other.id != member.id && is_live(other) && !other.leaving && !other.cordoned &&
             does_host(other, kind);
    });
  });
}

std::optional<Leavers> choose_leavers(const std::vector<Member>& members,
                                      const std::set<BrokenLink>& links, std::size_t waiting) {
  const std::size_t half = (members.size() + waiting + 1) / 2;
  // G18 holds for a single broken link, however few members are left.
  const std::size_t leavers_max =
      links.size() == 1 ? 1 : members.size() - std::min(half, members.size());
  std::vector<Leavers> untried{{}};
  for (int steps = 0; !untried.empty() && steps < search_steps_max;) {
    Leavers leavers = std::move(untried.back());
    untried.pop_back();
    if (leavers.size() > leavers_max) {
      continue;
    }
    const LostPeers lost = lost_peers(links, leavers);
    if (lost.empty()) {
      return leavers;
    }
    if (leavers.size() == leavers_max) {
      continue;
    }
    ++steps;
    const base::NodeId worst = worst_member(members, leavers, lost);
    // If too few remain without the worst one, it stays, and all its lost peers leave instead.
    untried.push_back(leavers);
    untried.back().insert(lost.at(worst).begin(), lost.at(worst).end());
    leavers.insert(worst);
    untried.push_back(std::move(leavers));
  }
  return std::nullopt;
}

}  // namespace troupe::registry
