#pragma once

#include <troupe/troupe.hpp>

#include "actors.hpp"

/// The names that each node can run, in the program and in its test.
inline void host_actors(troupe::Node& node) {
  node.host<Cart>("cart/*");
  node.host<Pricer>("pricers", {.workers = 4});
}
