#pragma once

#include "node/hosting/catalog.hpp"

// The pages of control::List. The cost of one does not depend on the number of actors.

namespace troupe::node {

/// The names without "*" of the whole cluster.
[[nodiscard]] control::ListReply page_of_singles(const registry::Cluster& cluster,
                                                 const control::List& request);
/// The actors of patterns that run on this node.
[[nodiscard]] control::ListReply page_of_actors(const Catalog& catalog, const base::NodeId& node,
                                                const control::List& request);

}  // namespace troupe::node
