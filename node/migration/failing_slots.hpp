#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/migration/rebalancer.hpp"

namespace troupe::node {

/// Gives a slot to another node if its actors fail to start here, and says which slots stay.
///
/// One node cannot tell whether the fault is its own, the name's or that of all nodes. So each move
/// must be harmless in all three cases: only a slot moves in which no actor runs, its hash chooses
/// the next host, and a slot that has just come waits. A poison name then moves one empty slot each
/// minute, and an outage of all nodes shuffles the empty slots evenly.
///
/// The slot is a guest of its next host; see Rebalancer. Owned by the cluster thread.
class FailingSlots {
 public:
  static constexpr std::uint32_t failures_to_move = 2;
  /// How long a slot that has come stays, and how long text() tells of a slot.
  static constexpr base::Duration rest_time = std::chrono::minutes{1};

  FailingSlots(actors::ActorSystem& system, const Claims& claims, const Catalog& catalog,
               Rebalancer& rebalancer)
      : system_(system), claims_(claims), catalog_(catalog), rebalancer_(rebalancer) {}

  void on_failed_start(const Catalog::FailedStart& failed);
  /// What fails here, and the cure. Empty if nothing has failed repeatedly within `rest_time`.
  [[nodiscard]] std::string text() const;

  /// The hosts stand in a ring, in an order of the slot's own. Returns the one after `from`, or a
  /// later one if the slot has `moved_before` from there. Empty if there is no other host.
  [[nodiscard]] static std::optional<base::NodeId> next_host(
      const registry::Record& slot, const base::NodeId& from,
      const std::vector<registry::Member>& members, std::uint32_t moved_before);

 private:
  /// Those that need an operator come last.
  enum class Fate : std::uint8_t { open, moves, has_just_come, has_no_other_host, has_actors };
  struct Slot {
    std::string name{};          ///< that has failed last
    std::uint32_t failures = 0;  ///< since the last decision
    std::uint32_t moves = 0;
    base::TimePoint failed_at{};
    base::TimePoint decides_at = base::TimePoint::min();  ///< at the earliest
    Fate fate = Fate::open;
  };

  void decide(const registry::Record& record, Slot& slot);
  void forget_old_slots();

  actors::ActorSystem& system_;
  const Claims& claims_;
  const Catalog& catalog_;
  Rebalancer& rebalancer_;
  std::map<std::string, Slot> slots_;
  bool will_forget_ = false;
};

}  // namespace troupe::node
