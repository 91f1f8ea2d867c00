#pragma once

#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/wire/ids_wire.hpp"
#include "base/wire/message.hpp"

/// Between a node, its witness, and the other members. The witness is `troupe run`: the node's
/// parent process, which so learns of its death at once and for certain.
namespace troupe::node::control {

/// The variable with the name of the witness's socket: a Unix socket for datagrams, in the abstract
/// namespace.
inline constexpr const char* witness_variable = "TROUPE_WITNESS";

/// From a node to its witness, by field name, whenever it has changed.
struct WitnessNote {
  std::string cluster{};
  base::NodeId life{};
  /// The addresses of some members that take a report. Empty: there is nothing to report.
  std::vector<std::string> members{};
  std::string key{};         ///< the file of the node's key; empty: the cluster has no keys
  std::string death_file{};  ///< where the node names a handler that ends it
  bool operator==(const WitnessNote&) const = default;
  TROUPE_MESSAGE(WitnessNote, cluster, life, members, key, death_file)
};

/// From a witness to a member: the process of this incarnation has ended. Nobody else may send it,
/// because a living node would go on acting under its names. Refused: unavailable.
struct ReportDeath {
  using Reply = bool;
  base::NodeId life{};
  base::Bytes death_note{};  ///< what WitnessNote::death_file has
  TROUPE_MESSAGE(ReportDeath, life, death_note)
};

}  // namespace troupe::node::control
