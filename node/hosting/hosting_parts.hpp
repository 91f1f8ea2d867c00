#pragma once

#include <functional>

#include "actors/actor_system.hpp"
#include "node/hosting/hosted_kinds.hpp"
#include "node/hosting/kinds.hpp"
#include "node/loop/cluster_loop.hpp"
#include "node/routing/router.hpp"

namespace troupe::node {

class Catalog;
class Claims;

/// Opens the store of actors with TROUPE_STATE. Null: this node has none.
using OpenStates = std::function<base::Result<base::StateStore*>()>;

/// The parts of a node that the classes of hosting/, sleep/ and migration/ share, as their private
/// base. The parts outlive those classes, but the Catalog may not exist yet in their constructors.
struct HostingParts {
  ClusterLoop& loop_;
  actors::ActorSystem& system_;
  const Kinds& kinds_;
  HostedKinds& hosted_;
  NameDirectory& names_;
  Router& router_;
  Claims& claims_;
  Catalog& catalog_;
  const OpenStates& states_;
};

}  // namespace troupe::node
