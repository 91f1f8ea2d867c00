#include "registry/names/version_guard.hpp"

#include <algorithm>
#include <utility>

namespace troupe::registry {

void VersionGuard::follow(const std::vector<Member>& staying) {
  std::map<base::NodeId, Member> before = std::exchange(staying_, {});
  for (const Member& member : staying) {
    staying_.emplace(member.id, member);
  }
  for (auto& [id, member] : before) {
    const auto label = member.labels.find(release_label);
    if (!staying_.contains(id) && label != member.labels.end()) {
      gone_.emplace(label->second, member);
    }
  }
}

bool VersionGuard::is_downwards(const base::NodeId& from, const base::NodeId& to,
                                std::string_view kind) const {
  const auto giver = staying_.find(from);
  const auto taker = staying_.find(to);
  return giver != staying_.end() && taker != staying_.end() &&
         has_lower_version(taker->second, giver->second, kind);
}

bool VersionGuard::allows(const base::NodeId& from, const base::NodeId& to, std::string_view kind,
                          std::size_t held, std::size_t share) const {
  if (!is_downwards(from, to, kind)) {
    return true;
  }
  // A rollback stops the nodes of the higher version in turn, and must not pile all slots onto the
  // last one. Until one of them has stopped, this is a rollout, however often the old ones restart.
  const auto own = state_version_of(staying_.at(from), kind);
  const bool may_be_rollback = std::ranges::any_of(
      gone_, [&](const auto& each) { return state_version_of(each.second, kind) >= own; });
  return may_be_rollback && held > 2 * share;
}

}  // namespace troupe::registry
