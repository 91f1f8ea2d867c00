#pragma once

#include <set>

#include "actors/actor_system.hpp"

namespace troupe::node {

/// The actors that were asked something in their turns, and have not answered yet.
///
/// Owned by the cluster thread. An actor that has ended never answers, so it counts no longer.
class OpenLooks {
 public:
  explicit OpenLooks(actors::ActorSystem& system) : system_(system) {}

  void add(base::ActorId actor) { actors_.insert(actor); }
  void note_answer(base::ActorId actor) { actors_.erase(actor); }
  void clear() { actors_.clear(); }
  [[nodiscard]] bool are_answered() {
    std::erase_if(actors_,
                  [this](base::ActorId actor) { return system_.cell_of(actor) == nullptr; });
    return actors_.empty();
  }

 private:
  actors::ActorSystem& system_;
  std::set<base::ActorId> actors_;
};

}  // namespace troupe::node
