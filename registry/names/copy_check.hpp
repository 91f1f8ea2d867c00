#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "registry/names/names.hpp"

namespace troupe::registry {

/// Finds out that two members use different copies of one store, which have the same identity.
///
/// The proof needs no clock: the younger member finds its incarnation in the store, then the older
/// one does not, then the younger one does again. In one store, an incarnation that has ended never
/// returns. Members get there when a failover leaves two primaries. A node that was never in this
/// store uses a copy, and has no say. Not thread-safe. Part of a Cluster.
class CopyCheck {
 public:
  CopyCheck(base::NodeId self, Names& names) : self_(std::move(self)), names_(names) {}

  void on(const base::NodeId& from, const Nudge& nudge);
  void on_unseen_by(const base::NodeId& member);
  /// Both take an answer that has not ended this incarnation.
  void on_answer(const StoreAnswer& answer, const StoreId& store, Outbox& out);
  [[nodiscard]] std::optional<base::NodeId> user_of_other_copy(const StoreAnswer& answer) const;

 private:
  base::NodeId self_;
  Names& names_;
  /// Members, with the first request whose answer decides about them.
  std::map<base::NodeId, std::uint64_t> expected_;
  std::optional<std::pair<base::NodeId, std::uint64_t>> unseen_by_;
  std::set<base::NodeId> seen_;  ///< the members whose incarnations this store has had
};

}  // namespace troupe::registry
