#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "base/clock.hpp"
#include "base/ids.hpp"
#include "registry/member.hpp"
#include "registry/store.hpp"

namespace troupe::registry {

/// The members that answer this node's pings only through others. Messages take no detour, so one
/// end of a link that stays broken has to leave the cluster. Not thread-safe.
class Detours {
 public:
  /// A link is broken after `time_max` with detours only.
  explicit Detours(base::Duration time_max) : time_max_(time_max) {}

  void note_detour(const base::NodeId& member, base::TimePoint now);
  void note_direct_answer(const base::NodeId& member) { detours_.erase(member); }
  /// Forgets the members that answer in no way. Returns the others.
  [[nodiscard]] std::vector<base::NodeId> current(base::TimePoint now);
  [[nodiscard]] bool contains(const base::NodeId& member) const {
    return detours_.contains(member);
  }
  /// For Presence::unreached. So all members judge by the same links, those in the store.
  [[nodiscard]] std::vector<base::NodeId> report() const;

  /// The members in whose favour `self` has to leave; mostly none. Both ends of a link come to the
  /// same result. `members` includes `self`; `lives` are those of the store, and `waiting` nodes
  /// have none.
  [[nodiscard]] std::vector<base::NodeId> winners(const Member& self,
                                                  const std::vector<Member>& members,
                                                  const std::vector<Life>& lives,
                                                  std::size_t waiting);

 private:
  struct Detour {
    base::TimePoint first;
    base::TimePoint last;
    base::TimePoint counted_from;  ///< `first`, or when there last was no way out
  };

  [[nodiscard]] bool is_broken(const base::NodeId& member) const;
  void count_anew();

  base::Duration time_max_;
  std::map<base::NodeId, Detour> detours_;
};

}  // namespace troupe::registry
