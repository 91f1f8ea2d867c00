#pragma once

#include "cluster-tests/all-features/history.hpp"
#include "node/node.hpp"

/// Maps of several pages, in every store. Each revision of an atlas changes sheets on all pages,
/// and only some change its large fields. An atlas that starts with a mixed state reports it as
/// "wrong".
namespace troupe::all_features {

/// For "atlas/1" and "atlas/2".
struct Revise {
  Id id = 0;
  static constexpr auto once = &Revise::id;
  TROUPE_MESSAGE(Revise, id)
};
/// Has an atlas write into the history that it was "revised", for each id.
struct ShowAtlas {
  TROUPE_MESSAGE(ShowAtlas)
};

void host_atlases(node::Node& node, History& history, const actors::SpawnOptions& options);

}  // namespace troupe::all_features
