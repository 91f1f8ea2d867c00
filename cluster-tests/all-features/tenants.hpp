#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "cluster-tests/all-features/history.hpp"
#include "node/testing/world.hpp"

namespace troupe::all_features {

/// Provokes the remedies of a node, and checks that none leaves a scar: some minutes after the last
/// fault, the cluster is balanced, ready and silent, like one that never had a fault.
///
/// Not thread-safe. Reports to World::problem().
class Tenants {
 public:
  Tenants(harness::World& world, History& history)
      : world_(world), history_(history), random_(~world.seed()) {}

  void host(node::Node& node) const;
  /// Call it four times a second. It has an outage of starts, and bad keys, beside the other
  /// faults.
  void disturb();
  /// Call it after the last fault. In some runs, a further node joins first.
  void check_for_scars();

 private:
  template <class M>
  auto ask(const std::string& kind, const std::string& key, const M& message, base::Duration time);
  void visit(int count);
  void ask_for_bad_keys();
  void ask_beside_slow_neighbours(int second);
  /// Passes a second under a steady load.
  void serve();
  [[nodiscard]] std::string imbalance(bool only_tenants);
  [[nodiscard]] std::string complaint();

  harness::World& world_;
  History& history_;
  base::Random random_;
  base::TimePoint outage_from_ = base::time_never;
  base::TimePoint outage_until_ = base::time_never;
  base::TimePoint acts_at_{};
  std::string broken_;  ///< the node on which no tenant starts, or "all"
  std::uint64_t visits_ = 0;
  std::vector<std::shared_ptr<harness::Asked<void>>> asked_;  ///< those that must be answered
};

}  // namespace troupe::all_features
