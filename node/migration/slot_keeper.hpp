#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "node/hosting/catalog.hpp"
#include "node/migration/open_handlers.hpp"

namespace troupe::node {

/// Keeps a slot of a leaving node open until the handlers have ended that ran when it was to close.
///
/// A slot moves as a whole, so its other actors would wait for these handlers. They work on
/// instead. Owned by the cluster thread.
class SlotKeeper {
 public:
  SlotKeeper(ClusterTasks& tasks, const Claims& claims, Catalog& catalog)
      : tasks_(tasks), claims_(claims), catalog_(catalog) {}

  struct Terms {
    std::function<bool(const std::string& kind)> may_keep{};
    base::Duration long_time{};  ///< a handler that runs for so long is a long one
    base::TimePoint end{};       ///< then all slots close
  };
  /// Before this call, each slot closes at once.
  void start(Terms terms) { terms_ = std::move(terms); }
  /// Whether close() would wait for the slot's handlers first.
  [[nodiscard]] bool would_keep(const std::string& slot) const;
  /// Closes the slot, now or after its open handlers.
  void close(const registry::StopHere& order) { tasks_.spawn(close_after_handlers(order)); }

  [[nodiscard]] bool keeps(const std::string& slot) const { return kept_.contains(slot); }
  [[nodiscard]] bool keeps_any() const { return !kept_.empty(); }
  /// The actors for which a slot is open.
  [[nodiscard]] OpenHandlers::Actors busy_actors();
  /// Those of them that must begin no further message, because that would stall the slot again.
  [[nodiscard]] std::vector<std::string> names_to_hold();

 private:
  struct Kept {
    base::TimePoint since{};
    OpenHandlers handlers;
  };
  Task<> close_after_handlers(registry::StopHere order);

  ClusterTasks& tasks_;
  const Claims& claims_;
  Catalog& catalog_;
  Terms terms_;
  std::map<std::string, Kept> kept_;  ///< by slot
};

}  // namespace troupe::node
