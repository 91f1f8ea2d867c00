#include "registry/names/quiet_time.hpp"

#include <utility>

namespace troupe::registry {

void QuietTime::restart(Now now, base::Duration turn) {
  if (now >= quiet_at_) {  // else the same wait goes on
    overdue_at_ = now + wait_max + turn;
  }
  quiet_at_ = now + quiet_ + turn;
}

bool QuietTime::follow(const std::vector<Member>& staying,
                       const std::map<base::NodeId, Member>& members, Now now) {
  is_overdue_ = overdue_at_ <= now && now < quiet_at_;
  std::erase_if(seen_, [&members](const auto& each) { return !members.contains(each.first); });
  std::set<base::NodeId> young;
  for (const Member& member : staying) {
    Seen& seen = seen_.try_emplace(member.id, Seen{now}).first->second;
    // A node that has crashed stays a member for its lease, and that time proves nothing.
    seen.has_lasted = seen.has_lasted || (now >= seen.since + quiet_ &&
                                          members.at(member.id).state != MemberState::suspect);
    // A node that keeps crashing is left out, or each restart would move slots among the others.
    if (is_overdue_ && !seen.has_lasted) {
      young.insert(member.id);
    }
  }
  const bool has_changed = young != left_out_;
  left_out_ = std::move(young);
  return has_changed;
}

}  // namespace troupe::registry
