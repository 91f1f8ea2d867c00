#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "node/migration/slot_keeper.hpp"

namespace troupe::node {

/// Spreads the drain of very many actors over time, so that no ask waits for all of them.
///
/// The slots of patterns stay open, and take turns. First the actors of a slot that lose nothing
/// by it go to sleep, in slices; a message wakes them as always. Then SlotKeeper closes the slot,
/// and ActorDrain ends the rest. Owned by the cluster thread.
class DrainPacer : private HostingParts {
 public:
  /// So many actors are drained in one go.
  static constexpr std::size_t at_once_max = 1'000;
  static constexpr std::size_t slice_size = 128;

  DrainPacer(const HostingParts& parts, ClusterTasks& tasks, SlotKeeper& keeper)
      : HostingParts(parts), tasks_(tasks), keeper_(keeper) {}

  /// Chooses the slots that wait for their turn: none, if the node has few actors.
  void choose(const std::function<bool(const std::string& kind)>& is_exempt);
  [[nodiscard]] bool holds_back(const std::string& slot) const { return waiting_.contains(slot); }
  /// Closes the slot in its turn, or now if it does not wait.
  void close(const registry::StopHere& order);
  /// Gives each slot its turn. At `end`, all that still wait have theirs together.
  Task<> run(base::TimePoint end);

 private:
  /// Returns whether that took several slices.
  Task<bool> put_slot_to_sleep(std::string slot, base::TimePoint end);
  void put_to_sleep(const std::string& name, base::ActorId actor,
                    const std::shared_ptr<void>& slice);
  /// Returns whether it has ordered the slot to close.
  bool end_turn(const std::string& slot);
  [[nodiscard]] bool has_moved(const std::string& slot) const;

  ClusterTasks& tasks_;
  SlotKeeper& keeper_;
  /// By slot. It is the turn of the first one.
  std::map<std::string, std::optional<registry::StopHere>> waiting_;
};

}  // namespace troupe::node
