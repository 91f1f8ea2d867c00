#pragma once

#include <map>
#include <string>
#include <utility>

#include "node/loop/cluster_tasks.hpp"

namespace troupe::node {

/// The handlers that some actors have open at one moment. The actors work on, and handlers that
/// begin later do not count, or a busy actor would keep a drain waiting for ever.
///
/// Owned by the cluster thread.
class OpenHandlers {
 public:
  using Actors = std::map<std::string, base::ActorId>;  ///< by name

  OpenHandlers() = default;
  OpenHandlers(ClusterTasks& tasks, const Actors& actors, bool counts_children) {
    const actors::DrainTerms terms{
        .began_at = tasks.now(), .is_for_open_handlers = true, .counts_children = counts_children};
    for (const auto& [name, actor] : actors) {
      ends_.try_emplace(name, actor, tasks.quiet(actor, terms));
    }
  }

  /// Waits until all have ended, or until the deadline.
  Task<> wait(base::TimePoint deadline) const;
  /// Those whose handlers have not ended. An actor whose thread is blocked is among them.
  [[nodiscard]] Actors busy_actors() {
    std::erase_if(ends_, [](const auto& each) { return each.second.second.is_raised(); });
    Actors busy;
    for (const auto& [name, end] : ends_) {
      busy.emplace(name, end.first);
    }
    return busy;
  }

 private:
  std::map<std::string, std::pair<base::ActorId, Signal>> ends_;
};

}  // namespace troupe::node
