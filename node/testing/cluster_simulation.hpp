#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "actors/system/simulation.hpp"
#include "node/node.hpp"

namespace troupe::testing {

class Cluster;

/// Lets the waits of a test run its Cluster, and refuses what a real node would refuse. Not
/// thread-safe. Owned by the Cluster.
class ClusterSimulation final : public actors::Simulation {
 public:
  explicit ClusterSimulation(Cluster& cluster) : cluster_(cluster) {}

  /// For each node before it starts. Calls the test's function, which may be empty.
  void prepare(node::Node& node, const std::function<void(node::Node&)>& function);
  [[nodiscard]] bool has_faults() const override;
  void note_start(const std::string& name) override;
  void note_refused_start(const std::string& name, const std::string& why) override;
  /// At the end of the test, when no host can come any more.
  void check_hosts_of_starts();

 private:
  bool run_until(const std::function<bool()>& is_over, base::Duration limit) override;
  [[nodiscard]] bool is_preparing() const override { return is_preparing_; }

  Cluster& cluster_;
  bool is_preparing_ = false;
  std::set<std::string, std::less<>> hosted_;  ///< by any node so far
  std::map<std::string, bool> started_;  ///< with whether an actor above it was the last caller
};

}  // namespace troupe::testing
