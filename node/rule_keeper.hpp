#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "actors/jobs/pool_rules.hpp"
#include "node/hosting/catalog.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node {

/// Keeps what operators have set for pools in the settings of the cluster, and has the pools of
/// this node obey it.
///
/// The settings lie in the log of names. So a node that gets the name of a pool has read each rule
/// that was stored before, and a paused pool stays so whatever dies. Owned by the cluster thread.
class RuleKeeper : private HostingParts {
 public:
  /// All of them share one record.
  static constexpr std::size_t settings_max = 3'000;

  /// Gets the revision that a node needs to know the change.
  using Done = std::function<void(const base::Result<std::uint64_t>&)>;

  explicit RuleKeeper(const HostingParts& parts) : HostingParts(parts) {}

  /// Ends when the change is stored. Fails with invalid_argument, limit_exceeded or unavailable.
  void steer(const control::SteerPool& command, const Done& done);
  /// The settings may have changed, or the node has another table of names.
  void follow();
  [[nodiscard]] actors::PoolRules::All all() const;
  /// Of the settings that the pools of this node obey.
  [[nodiscard]] std::uint64_t revision() const { return revision_; }

 private:
  [[nodiscard]] base::Result<void> check(const control::SteerPool& command) const;
  void remind(base::ActorId actor);

  std::uint64_t revision_ = 0;
  base::Bytes followed_;  ///< the settings of that revision
};

}  // namespace troupe::node
