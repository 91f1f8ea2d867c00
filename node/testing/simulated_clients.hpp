#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/clock.hpp"

namespace troupe::clients {
class Connection;
}

namespace troupe::harness {

class World;

/// The connections of Cluster::client(): those of troupe::Client, on the network of a World.
///
/// Not thread-safe. Destroy it before the world. A connection may outlive it, and is closed then.
class SimulatedClients {
 public:
  /// Runs the world until the condition is true, at most for this time.
  using Run = std::function<void(const std::function<bool()>& condition, base::Duration limit)>;

  SimulatedClients(World& world, Run run);
  ~SimulatedClients();
  SimulatedClients(const SimulatedClients&) = delete;
  SimulatedClients& operator=(const SimulatedClients&) = delete;

  /// It connects with its first request, to a running node that the seed chooses.
  [[nodiscard]] std::shared_ptr<clients::Connection> connect();
  /// Runs users' callbacks. Call it between two steps of the world, because they may block.
  void call_back();

 private:
  class Process;

  World& world_;
  const Run run_;
  std::vector<std::weak_ptr<Process>> processes_;
};

}  // namespace troupe::harness
