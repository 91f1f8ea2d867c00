#pragma once

#include <array>

#include "cluster-tests/all-features/history.hpp"
#include "node/node.hpp"

/// A tree of three levels with `restarts_subtree`, whose gears throw at times. Each writes into the
/// history when it is "geared" or "jammed", and in the end that it "turns".
namespace troupe::all_features {

inline constexpr std::array gears{"mill", "mill/a", "mill/a/1", "mill/a/2", "mill/b", "mill/b/1"};

void host_mills(node::Node& node, History& history, actors::SpawnOptions options);

}  // namespace troupe::all_features
