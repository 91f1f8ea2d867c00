#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/cluster_release.hpp"
#include "base/ids.hpp"
#include "base/wire/ids_wire.hpp"
#include "base/wire/message.hpp"

namespace troupe::registry {

/// The state of one incarnation of a node. Nodes send the number.
enum class MemberState : std::uint8_t {
  joining = 0,  ///< has a link to this node, is not a member yet
  up = 1,       ///< a member
  leaving = 2,  ///< a member that hands over its names and gets no new ones
  suspect = 3,  ///< does not answer; down once its lease in the store is over
  left = 4,     ///< has left; this incarnation never returns
  down = 5,     ///< declared down; this incarnation never returns
};
inline constexpr std::uint8_t member_state_count = 6;

/// The state's name as in the enumeration.
[[nodiscard]] std::string_view to_string(MemberState state);

/// A node as the cluster knows it.
struct Member {
  base::NodeId id;
  std::string address;
  std::map<std::string, std::string> labels;
  /// The kinds that it can start. It gets only names of these.
  std::vector<std::string> hosts;
  MemberState state = MemberState::joining;
  bool leaving = false;          ///< has started to leave; also set while it is a suspect
  bool cordoned = false;         ///< gets no new names, and keeps those that it has
  std::uint64_t refutation = 0;  ///< the member raises it to contradict a suspicion
  TROUPE_MESSAGE(Member, id, address, labels, hosts, state, leaving, cordoned, refutation)
};

/// The label with a node's weight. A user's label has no "/".
inline constexpr const char* weight_label = "troupe/weight";
/// The label with release_value(). 0.6.0 reads it under this name, and compares its text with "6".
inline constexpr const char* release_label = "troupe/0.4";
/// "7" for this release, and behind it the state_version of each kind for which it is above 1.
[[nodiscard]] std::string release_value(const std::map<std::string, int>& state_versions);
/// Empty for a node that has not told its labels yet.
[[nodiscard]] std::optional<int> state_version_of(const Member& member, std::string_view kind);
/// Whether `a` is known to have a lower state_version for this kind than `b`.
[[nodiscard]] bool has_lower_version(const Member& a, const Member& b, std::string_view kind);
inline constexpr std::uint32_t weight_max = 100;
/// From 1 to weight_max.
[[nodiscard]] std::uint32_t weight_of(const Member& member);

/// Whether the node is a member: up, leaving or suspect.
[[nodiscard]] bool is_live(const Member& member);
/// Whether this incarnation never returns: left or down.
[[nodiscard]] bool is_dead(const Member& member);
/// Whether the member may get new names: up, not leaving and not cordoned.
[[nodiscard]] bool is_placeable(const Member& member);
/// Whether the member can start actors of this kind. Every member can of the kind "".
[[nodiscard]] bool does_host(const Member& member, std::string_view kind);
/// Release::none for a release before 0.6.0, and for a node of which only the link is known.
[[nodiscard]] base::Release release_of(const Member& member);
/// The oldest release of those that are not dead. One without a release does not count: it gets no
/// names.
[[nodiscard]] base::ClusterRelease release_of(const std::vector<Member>& members);
/// Whether `a` is older than `b`: it has the lower incarnation, or the same one and the lower name.
[[nodiscard]] bool is_older(const base::NodeId& a, const base::NodeId& b);
/// The oldest member that is not leaving, or, if all are leaving, the oldest one.
[[nodiscard]] std::optional<base::NodeId> leader_of(const std::vector<Member>& members);

}  // namespace troupe::registry
