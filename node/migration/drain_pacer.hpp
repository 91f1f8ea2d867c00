#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/hosting/catalog.hpp"
#include "node/migration/open_looks.hpp"
#include "node/migration/slot_keeper.hpp"

namespace troupe::node {

/// Spreads the drain of very many actors over time, so that no ask waits for all of them.
///
/// The slots of patterns stay open, and take turns. First the actors of a slot that lose nothing
/// by it go to sleep, in slices; a message wakes them as always. Then SlotKeeper closes the slot,
/// and Drainer ends the rest. Owned by the cluster thread.
class DrainPacer {
 public:
  /// So many actors are drained in one go.
  static constexpr std::size_t at_once_max = 1'000;
  static constexpr std::size_t slice_size = 128;

  DrainPacer(ClusterLoop& loop, actors::ActorSystem& system, const Claims& claims, Catalog& catalog,
             SlotKeeper& keeper)
      : loop_(loop), system_(system), claims_(claims), catalog_(catalog), keeper_(keeper) {}

  /// Chooses the slots that wait for their turn: none, if the node has few actors.
  void choose(const std::function<bool(const std::string& kind)>& is_exempt);
  [[nodiscard]] bool holds_back(const std::string& slot) const { return waiting_.contains(slot); }
  /// Closes the slot in its turn, or now if it does not wait.
  void close(const registry::StopHere& order);
  /// Calls `done` after the last turn. At `end`, all slots that still wait have theirs together.
  void start(base::TimePoint end, std::function<void()> done);

 private:
  void step();
  void put_to_sleep(const std::vector<std::string>& names);
  void end_turn();
  [[nodiscard]] bool is_last_step_over();
  [[nodiscard]] std::vector<std::string> next_slice();

  ClusterLoop& loop_;
  actors::ActorSystem& system_;
  const Claims& claims_;
  Catalog& catalog_;
  SlotKeeper& keeper_;
  /// By slot. It is the turn of the first one.
  std::map<std::string, std::optional<registry::StopHere>> waiting_;
  std::string last_name_;     ///< of the last slice in this turn
  std::string last_closed_;   ///< the large slot that the last step has closed, if any
  OpenLooks slice_{system_};  ///< the actors of the last slice
  std::size_t slices_ = 0;    ///< in this turn
  base::TimePoint stepped_at_{};
  base::TimePoint end_{};
  std::function<void()> done_;
};

}  // namespace troupe::node
