#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "registry/member.hpp"

namespace troupe::registry {

/// Keeps a node from giving names to a host with a lower state_version, which could not start the
/// actors that were converted here. Each node decides alone, so nothing has to be agreed.
///
/// Not thread-safe.
class VersionGuard {
 public:
  /// Call it whenever the members that stay have changed.
  void follow(const std::vector<Member>& staying);

  /// Whether `from`, which is this node, may give a name of this kind to `to`. It has `held` slots
  /// of the kind, and its share is `share`. Both are 0 for a single name.
  [[nodiscard]] bool allows(const base::NodeId& from, const base::NodeId& to, std::string_view kind,
                            std::size_t held, std::size_t share) const;
  /// Whether `to` has a lower version. Otherwise allows() needs no counts.
  [[nodiscard]] bool is_downwards(const base::NodeId& from, const base::NodeId& to,
                                  std::string_view kind) const;

 private:
  std::map<base::NodeId, Member> staying_;
  /// One of the members that have gone, for each value of release_label.
  std::map<std::string, Member> gone_;
};

}  // namespace troupe::registry
