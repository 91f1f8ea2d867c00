#pragma once

#include <cstdint>
#include <string>

#include "base/ids.hpp"

namespace troupe::registry {

/// A running node that uses the store of this one, and that this one does not reach as a member.
struct UnjoinedNode {
  enum class Kind : std::uint8_t {
    other_cluster,
    unreached_member,
    waiting,  ///< it cannot join, and is not ready
  };
  base::NodeId id{};
  std::string address{};  ///< empty if it tells the store none
  Kind kind = Kind::other_cluster;
  bool is_lasting = false;  ///< the two have been apart for MembershipOptions::split_after
};

/// Why a node that has not joined a cluster does not form one.
enum class Hindrance : std::uint8_t {
  none,           ///< it only waits for its turn
  unread_store,   ///< the store has not said yet who uses it
  used_store,     ///< other nodes use the store, or did a moment ago
  other_store,    ///< see Cluster::refused_store() and StoreTie
  refusing_seed,  ///< see Cluster::on_refusal()
  no_seed,        ///< it has seeds, and is not among them
  old_node,       ///< see Cluster::old_nodes()
};

}  // namespace troupe::registry
