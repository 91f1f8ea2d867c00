#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "base/clock.hpp"
#include "base/ids.hpp"
#include "registry/member.hpp"

namespace troupe::node {

/// Tells whether this node flaps: it loses one incarnation after the other, while most members keep
/// theirs. Requests that enter at such a node fail in its next cut, so it should not be ready.
///
/// Owned by the cluster thread. It outlives the node's incarnations, but not its process.
class Steadiness {
 public:
  /// Two lives that end within this time make a node unsteady.
  static constexpr base::Duration losses_within = std::chrono::minutes{2};
  /// It is steady again when it has been a member for this time.
  static constexpr base::Duration steady_after = std::chrono::seconds{30};

  /// The incarnation `self` has ended. `members` is its last view.
  void note_lost_life(const base::NodeId& self, const std::vector<registry::Member>& members,
                      base::TimePoint now);
  void note_joined(base::TimePoint now) { joined_at_ = now; }

  /// False while the node is no member.
  [[nodiscard]] bool is_unsteady(const std::vector<registry::Member>& members,
                                 base::TimePoint now) const;

 private:
  struct Loss {
    base::TimePoint at{};
    std::vector<base::NodeId> others{};  ///< the members at that time
  };

  std::optional<Loss> last_;
  std::optional<Loss> before_last_;  ///< empty unless the two are close
  std::optional<base::TimePoint> joined_at_;
};

}  // namespace troupe::node
