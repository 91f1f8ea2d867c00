#pragma once

#include <algorithm>
#include <set>
#include <string>

#include "node/hosting/claims.hpp"
#include "node/hosting/hosting_parts.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {

/// Tells a node that leaves which of its kinds the other nodes can take over. The answers change
/// when those leave too. Owned by the cluster thread.
class Successors : private HostingParts {
 public:
  explicit Successors(const HostingParts& parts) : HostingParts(parts) {}

  [[nodiscard]] bool exist_for(const std::string& kind) const {
    return std::ranges::any_of(hosted_.hosts_of(kind),
                               [this](const base::NodeId& host) { return host != system_.node(); });
  }
  [[nodiscard]] bool is_last_node() const {
    // Every node hosts topics, but only one that has opened the store hosts batches.
    const bool has_batches = registry::does_host(claims_.cluster().self(), control::batch_pattern);
    return !exist_for(has_batches ? control::batch_pattern : topic_pattern);
  }
  /// The members that have told the cluster that they leave, and are still there.
  [[nodiscard]] std::set<base::NodeId> leavers() const {
    std::set<base::NodeId> nodes;
    for (const registry::Member& member : claims_.cluster().members()) {
      if (member.leaving && registry::is_live(member)) {
        nodes.insert(member.id);
      }
    }
    return nodes;
  }
  /// Pools, topics and queues only pass messages on, and serve open handlers while their slots are
  /// here. They have none themselves: their coroutines only hold a full mailbox.
  [[nodiscard]] bool is_relay(const std::string& kind) const {
    const auto hosted = kinds_.find(kind);
    return (kind.starts_with("system/") && (hosted == nullptr || hosted->type->state == nullptr)) ||
           (hosted != nullptr && hosted->options.workers > 0);
  }
};

}  // namespace troupe::node
