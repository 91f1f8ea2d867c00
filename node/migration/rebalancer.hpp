#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "node/hosting/locator.hpp"
#include "node/hosting/tree_supervisor.hpp"
#include "node/migration/actor_drain.hpp"
#include "node/migration/pinned_slots.hpp"

namespace troupe::node {

/// Gives slots to the nodes that should hold them: after a node has joined, or for their load.
///
/// The names of a pattern such as "account/*" are divided into 256 slots, and a node holds whole
/// slots. For example, n1 holds all of them when n2 joins. Both compute that n2 should have half,
/// so the Rebalancer of n1 calls move_slot() for each of those slots. An actor is *pinned* if it
/// has something that a move would lose, such as a timer, or state that is not stored.
///
/// Balance is worth neither a loss nor a long wait. So a slot stays if an actor is pinned or takes
/// too long, and is tried again after a backoff. Slots move in batches, which share their commits.
/// PinnedSlots remembers why they stay.
///
/// The LoadBalancer also *offloads* busy slots to a node with less load. Such a slot stays there
/// while it is busy, or its share would send it straight back. A slot that FailingSlots gives away
/// is offloaded too, but it only avoids the node at which it has failed. It follows a new deal and
/// an operator's command, busy or not.
///
/// Owned by the cluster thread.
class Rebalancer : private HostingParts {
 public:
  /// A batch has at least one slot, and otherwise at most so many slots and awake actors.
  static constexpr std::size_t batch_slots_max = 64;
  static constexpr std::size_t batch_actors_max = 256;
  /// A slot that has come for its load goes home when it has not been busy for so long.
  static constexpr base::Duration offloaded_idle_max = std::chrono::hours{1};

  Rebalancer(const HostingParts& parts, Locator& locator, TreeSupervisor& trees,
             ActorDrain& actor_drain)
      : HostingParts(parts), locator_(locator), trees_(trees), actor_drain_(actor_drain) {}

  /// Checks for slots to move each second, until stop().
  void start();
  void stop() { is_stopped_ = true; }
  void reset();
  /// Begins at once, without waiting for backoffs or for the membership to settle. With
  /// `moves_pinned`, pinned actors keep none of the slots that should move now, except the
  /// runtime's own: they end as in a drain.
  void move_now(bool moves_pinned = false);
  /// Tells what would move.
  Task<std::vector<control::MoveRow>> plan(bool moves_pinned);
  /// The slot moves with the next batch, unless it is pinned then.
  void move_for_load(const std::string& slot, const base::NodeId& to);
  /// The same for a slot whose starts fail here. It waits for those that are under way.
  void move_for_failed_starts(const std::string& slot, const base::NodeId& to);
  /// Asks the actors of these slots. Leaves out a slot if one of them has not answered in time.
  using PinsBySlot = std::map<std::string, Pins>;
  Task<PinsBySlot> inspect(std::vector<std::string> slots,
                           base::TimePoint deadline = base::time_never);
  [[nodiscard]] bool has_offloaded_slots() const { return !offloaded_.empty(); }
  [[nodiscard]] bool has_come_within(const std::string& slot, base::Duration time) const;
  /// The slots that have come for failed starts at least `time` ago, and wait for their node.
  [[nodiscard]] std::vector<registry::Misplaced> slots_avoiding_home(base::Duration time) const;
  /// Such a slot moves like any other slot from now on.
  void send_home(const std::string& slot);
  void note_busy(const std::string& slot);
  [[nodiscard]] std::uint64_t moves_by_load() const { return moves_by_load_; }
  /// A slot has another holder, or none.
  void on_changed(const registry::Record& record);
  /// Says which pinned actors keep another node below half of its share, and how to mend that.
  /// Empty if none do.
  [[nodiscard]] const std::string& pins() const { return pins_; }

 private:
  struct Move {
    std::string slot;
    Signal is_settled;      ///< its record shows that the slot has another holder, or stays
    base::NodeId target{};  ///< empty unless it moves for its load, or is failing
    bool is_failing = false;
    bool is_unpinned = false;
  };
  struct Offloaded {
    base::TimePoint since{};
    base::TimePoint busy_at{};
    base::NodeId avoids{};  ///< empty if it has come for its load
    bool is_sent_home = false;
  };
  struct Retry {
    base::TimePoint until{};
    std::uint32_t failures = 0;
  };

  [[nodiscard]] std::vector<registry::Misplaced> misplaced(bool is_quiet) const;
  void move_next();
  Task<> move_batches();
  [[nodiscard]] bool choose_batch();
  Task<> move_slot(Move move, std::shared_ptr<void> batch);
  [[nodiscard]] static bool may_begin(const Move& move, const Pins& pins);
  void call_off(const std::string& slot);
  Task<> count_in(control::MoveRow* row, std::string slot, bool moves_pinned,
                  std::array<std::shared_ptr<void>, 2> tokens);
  Task<> renew_report(std::string slot);
  void describe_pins();
  [[nodiscard]] bool has_half_its_share(const base::NodeId& node, const std::string& kind) const;

  ClusterTasks tasks_{loop_, system_};
  Locator& locator_;
  TreeSupervisor& trees_;
  ActorDrain& actor_drain_;
  std::map<std::string, Move> moves_;            ///< of the present batch
  std::map<std::string, base::NodeId> targets_;  ///< for the next one
  std::set<std::string> failing_;                ///< those of them whose starts fail
  std::map<std::string, Offloaded> offloaded_;
  std::map<std::string, Retry> backoffs_;
  PinnedSlots pinned_;
  std::string pins_;
  std::set<std::string> unpinned_;  ///< the slots whose next move an operator has forced
  std::uint64_t moves_by_load_ = 0;
  bool is_moving_ = false;
  bool has_slot_stayed_ = false;  ///< in the present batch
  bool moves_now_ = false;
  bool is_stopped_ = false;
};

}  // namespace troupe::node
