#pragma once

#include "cluster-tests/all-features/history.hpp"
#include "node/node.hpp"

namespace troupe::all_features {

struct ClientOptions {
  Id number = 0;            ///< of its process in the run
  bool has_bursts = false;  ///< beyond the bounds of 1,000 and 10,000 messages
  bool has_agency = false;  ///< its workers are there; see films.hpp
};

/// Starts an actor that uses the application as the history's phase says. It writes down each
/// message that it sends, and the outcome that it is told.
void spawn_client(node::Node& node, History& history, ClientOptions options);

}  // namespace troupe::all_features
