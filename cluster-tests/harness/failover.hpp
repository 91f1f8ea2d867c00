#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/bytes.hpp"
#include "node/names/loss_watch.hpp"
#include "node/testing/world.hpp"
#include "store/testing/simulated_table.hpp"

namespace troupe::harness {

/// Gives the database of a World an asynchronous standby. It plays the part of PostgreSQL's log and
/// table: a node notices the loss of what it has read or written itself, and the node's own
/// LossWatch does the rest.
///
/// Not thread-safe. Make it before the nodes start, and give all of them one store.
class Failover {
 public:
  Failover(World& world, std::uint64_t store);
  ~Failover();
  Failover(const Failover&) = delete;
  Failover& operator=(const Failover&) = delete;

  /// The standby gets all commits until now, and no later one.
  void replicate();
  /// The primary stops. Each node is cut off from the database until reconnect().
  void crash();
  /// Returns whether the standby lacks anything that a node has read or written.
  bool promote();
  void reconnect(const std::string& node);
  /// Call it when a node is killed, because its next process knows nothing.
  void forget(const std::string& node);

 private:
  struct Process {
    std::shared_ptr<node::LossWatch> watch = std::make_shared<node::LossWatch>();
    base::Bytes read{};  ///< the names at its last request
    bool has_lost = false;
    bool has_moved = false;
  };

  void on_access(const base::NodeId& life, registry::StoreState& names);
  [[nodiscard]] std::set<std::string> writers_of_lost_states();

  World& world_;
  const std::uint64_t store_;
  std::map<std::string, Process> processes_;
  base::Bytes standby_names_;
  store::testing::SimulatedDatabase standby_states_;
  std::uint64_t promotions_ = 0;
  bool is_lagging_ = false;
};

}  // namespace troupe::harness
