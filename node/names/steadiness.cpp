#include "node/names/steadiness.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "base/clock.hpp"
#include "base/ids.hpp"
#include "registry/member.hpp"

namespace troupe::node {

void Steadiness::note_lost_life(const base::NodeId& self,
                                const std::vector<registry::Member>& members, base::TimePoint now) {
  // A node may be refused several times before it is a member again. That is one fault.
  if (!std::exchange(joined_at_, std::nullopt)) {
    return;
  }
  Loss loss{.at = now};
  for (const registry::Member& member : members) {
    if (member.id != self && registry::is_live(member)) {
      loss.others.push_back(member.id);
    }
  }
  before_last_ = last_ && now - last_->at <= losses_within ? last_ : std::nullopt;
  last_ = std::move(loss);
}

bool Steadiness::is_unsteady(const std::vector<registry::Member>& members,
                             base::TimePoint now) const {
  if (!before_last_ || !joined_at_ || now - *joined_at_ >= steady_after) {
    return false;
  }
  // A fault that hits most nodes must not leave the cluster without a ready one. So this node is
  // also ready as soon as the steady ones are gone.
  const std::vector<base::NodeId>& others = before_last_->others;
  const auto kept = std::ranges::count_if(members, [&](const registry::Member& member) {
    return registry::is_live(member) && std::ranges::find(others, member.id) != others.end();
  });
  return 2 * static_cast<std::size_t>(kept) > others.size();
}

}  // namespace troupe::node
