#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/system/suspects.hpp"
#include "registry/store.hpp"

namespace troupe::node {

/// Writes the deaths of processes to the store of names, and gives those of the whole cluster to
/// this node's actors. It rides on the requests of the registry.
///
/// Owned by the cluster thread.
class DeathRegistry {
 public:
  /// `refresh` makes all members ask the store soon, also this one.
  DeathRegistry(actors::Suspects& suspects, std::function<void()> refresh)
      : suspects_(suspects), refresh_(std::move(refresh)) {}

  void record(base::ProcessDeath death, std::function<void()> recorded);
  /// Forgets all deaths of an actor, or the one of a process. Returns whether there were any.
  bool pardon(const std::string& actor_or_process);

  /// Adds the changes that wait. A repeated request gets the same ones.
  void add_to(const base::NodeId& incarnation, registry::StoreRequest& request);
  /// Call it before the registry gets the answer, and starts actors.
  void on_answer(const registry::StoreAnswer& answer);

 private:
  struct Change {
    std::optional<base::ProcessDeath> death;
    std::string pardon;
    std::function<void()> recorded;
  };

  actors::Suspects& suspects_;
  const std::function<void()> refresh_;
  std::vector<base::ProcessDeath> known_;
  std::vector<Change> changes_;
  std::pair<base::NodeId, std::uint64_t>
      request_;           ///< the last one: its incarnation and its number
  std::size_t sent_ = 0;  ///< it has the first so many changes
};

}  // namespace troupe::node
