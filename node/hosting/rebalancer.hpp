#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/rules/tie.hpp"
#include "node/hosting/locator.hpp"
#include "node/hosting/tree_supervisor.hpp"

namespace troupe::node {

/// Gives slots to the nodes that should hold them, after a node has joined.
///
/// Owned by the cluster thread. One slot moves at a time, and only if none of its actors is pinned:
/// each has to lose nothing by the move. A slot that cannot move is tried again after a back-off.
class Rebalancer {
 public:
  Rebalancer(ClusterLoop& loop, actors::ActorSystem& system, const Claims& claims, Catalog& catalog,
             Locator& locator, TreeSupervisor& trees)
      : loop_(loop),
        system_(system),
        claims_(claims),
        catalog_(catalog),
        locator_(locator),
        trees_(trees) {}

  /// Looks for slots to move each second, until stop().
  void start();
  void stop() { is_stopped_ = true; }
  void reset();
  /// Does not wait until no node comes or goes.
  void move_now();
  /// Tells what would move.
  void plan(std::function<void(std::vector<control::MoveRow>)> done);
  /// A slot has another holder, or none.
  void on_changed(const registry::Record& record);
  /// Says which pinned actors keep another node below half of its share, and how to mend that.
  /// Empty if none do.
  [[nodiscard]] const std::string& pins() const { return pins_; }

 private:
  struct Move {
    std::string slot;
    std::uint64_t number = 0;
  };
  struct BackOff {
    base::TimePoint until{};
    base::Duration pause{0};
  };
  /// Of the actors of one slot.
  struct Pins {
    std::size_t actors = 0;
    std::string first;  ///< why the first pinned actor stays, as a sentence; empty if none does
    actors::Tie tie = actors::Tie::none;  ///< of that actor
  };
  struct Plan;

  void move_next();
  void plan_next(const std::shared_ptr<Plan>& plan);
  void describe_pins();
  [[nodiscard]] bool has_half_its_share(const base::NodeId& node, const std::string& kind) const;
  void survey(const std::string& slot, std::function<void(const Pins&)> done);
  void begin(const Move& move, const Pins& pins);
  void give_up(const Move& move);
  [[nodiscard]] bool is_current(const Move& move) const {
    return move_ && move_->number == move.number;
  }

  ClusterLoop& loop_;
  actors::ActorSystem& system_;
  const Claims& claims_;
  Catalog& catalog_;
  Locator& locator_;
  TreeSupervisor& trees_;
  std::optional<Move> move_;
  std::map<std::string, BackOff> back_offs_;
  std::map<std::string, Pins> pinned_;  ///< by slot, as of its last attempt to move
  std::string pins_;
  std::uint64_t moves_begun_ = 0;
  bool moves_now_ = false;
  bool is_stopped_ = false;
};

}  // namespace troupe::node
