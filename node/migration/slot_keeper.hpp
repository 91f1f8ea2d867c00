#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/hosting/catalog.hpp"
#include "node/migration/child_work.hpp"

namespace troupe::node {

/// Keeps a slot of a leaving node open until the handlers have ended that ran when it was to close.
///
/// A slot moves as a whole, so its other actors would wait for these handlers. They work on
/// instead. Handlers that begin meanwhile do not keep the slot open. Owned by the cluster thread.
class SlotKeeper {
 public:
  SlotKeeper(ClusterLoop& loop, actors::ActorSystem& system, const Claims& claims, Catalog& catalog)
      : loop_(loop), system_(system), claims_(claims), catalog_(catalog) {}

  struct Terms {
    std::function<bool(const std::string& kind)> may_keep{};
    base::Duration long_time{};  ///< a handler that runs for so long is a long one
    base::TimePoint end{};       ///< then all slots close
  };
  /// Before this call, each slot closes at once.
  void start(Terms terms) { terms_ = std::move(terms); }
  /// Whether close() would look at the slot's actors first.
  [[nodiscard]] bool would_keep(const std::string& slot) const;
  /// Closes the slot, now or after its open handlers.
  void close(const registry::StopHere& order);
  /// Asks the actors again. Call it every few milliseconds.
  void look_again();

  [[nodiscard]] bool keeps(const std::string& slot) const { return kept_.contains(slot); }
  [[nodiscard]] bool keeps_any() const { return !kept_.empty(); }
  /// The actors for which a slot is open.
  [[nodiscard]] std::vector<base::ActorId> busy_actors() const;
  /// Those of them that must begin no further message, because that would stall the slot again.
  [[nodiscard]] std::vector<std::string> names_to_defer() const;

 private:
  struct Busy {
    base::ActorId actor{};
    bool is_asked = false;
    std::shared_ptr<ChildWork> children{};  ///< null if it has none
  };
  struct Kept {
    registry::StopHere order;
    base::TimePoint since{};
    std::map<std::string, Busy> busy{};
  };
  struct Answer {
    base::ActorId actor{};
    bool has_handler = false;
    std::vector<base::ActorId> children{};
  };

  void ask(const std::string& slot, const std::string& name, bool is_first);
  void on_answer(const std::string& slot, const std::string& name, const Answer& answer);
  void release(const std::string& slot);
  [[nodiscard]] base::TimePoint now() const { return system_.clock().now(); }

  ClusterLoop& loop_;
  actors::ActorSystem& system_;
  const Claims& claims_;
  Catalog& catalog_;
  Terms terms_;
  std::map<std::string, Kept> kept_;  ///< by slot
};

}  // namespace troupe::node
