#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/cell/actor_cell.hpp"
#include "node/loop/cluster_loop.hpp"

namespace troupe::node {

/// Finds out whether the children of one actor, and theirs, still have messages or open handlers.
/// They end with their parent, and no other node goes on with their work.
///
/// Owned by the cluster thread, and shared with the questions that are on their way.
class ChildWork : public std::enable_shared_from_this<ChildWork> {
 public:
  ChildWork(ClusterLoop& loop, actors::ActorSystem& system) : loop_(loop), system_(system) {}

  /// Asks each known descendant again, and these children.
  void inspect(const std::vector<base::ActorId>& children, base::Duration waited);
  /// Whether each was idle twice since the last one was busy: work may be passing between them.
  [[nodiscard]] bool is_done() const;
  /// The messages and handlers that were last seen. One for a child that has never got a turn.
  [[nodiscard]] std::uint32_t count() const;
  [[nodiscard]] std::vector<base::ActorId> busy_actors() const;

 private:
  struct Child {
    std::uint32_t work = 1;
    std::uint32_t times_idle = 0;
    bool is_asked = false;
  };

  void add(const std::vector<base::ActorId>& children);
  void ask(base::ActorId actor, base::Duration waited);

  ClusterLoop& loop_;
  actors::ActorSystem& system_;
  std::map<base::ActorId, Child> children_;
};

}  // namespace troupe::node
