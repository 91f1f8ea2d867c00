#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "actors/actor_system.hpp"
#include "base/backoff.hpp"
#include "base/random.hpp"
#include "registry/tree.hpp"

namespace troupe::node {

/// Lets roots that were given up begin again, unless they are Restart::temporary.
///
/// Each host of a root does that, so no crash of a node loses the retry. The tree takes only the
/// first one. Owned by the cluster thread.
class RootRetries {
 public:
  /// Each attempt costs a tree a dozen starts, so a long outage gets them less often. The random
  /// part spreads the trees that one outage has ended.
  static constexpr base::Backoff backoff{std::chrono::seconds{5}, std::chrono::seconds{30}};
  /// After this time without being given up, the next backoff is short again.
  static constexpr base::Duration stable_after = std::chrono::minutes{2};

  RootRetries(actors::ActorSystem& system, std::function<void(registry::TreeEvent)> note);

  /// May be called again and again for the same failure.
  void on_given_up(const registry::TreeName& root);
  /// The registry has lost the events of this node.
  void reset() { roots_.clear(); }

 private:
  struct Root {
    std::uint64_t order = 0;  ///< that has led to the last failure
    std::uint32_t failures = 0;
    base::TimePoint failed_at{};
  };

  actors::ActorSystem& system_;
  const std::function<void(registry::TreeEvent)> note_;
  base::Random random_;
  std::map<std::string, Root> roots_;
};

}  // namespace troupe::node
