#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "node/migration/offload_plan.hpp"
#include "node/migration/rebalancer.hpp"

namespace troupe::node {

/// What the workers of a node have done lately.
struct OwnLoad {
  std::uint32_t workers = 0;
  double load = 0;                       ///< see NodeLoad
  std::uint32_t overloaded_seconds = 0;  ///< in a row, until now
};

/// Has the Rebalancer move the busiest slots of a node that stays overloaded; see plan_offloads().
///
/// Owned by the cluster thread. It asks the other nodes for their load only then.
class LoadBalancer : private HostingParts {
 public:
  /// Both are empty if this node moves nothing by load.
  struct Gauges {
    std::function<OwnLoad()> load{};
    /// By the name of an actor: the workers that it has kept, on average.
    std::function<std::map<std::string, double>()> busy{};
  };
  static constexpr std::uint32_t overloaded_seconds_min = 10;
  /// A slot that has moved for its load stays so long, unless an operator asks.
  static constexpr base::Duration rest_time = std::chrono::minutes{5};

  LoadBalancer(const HostingParts& parts, Rebalancer& rebalancer, Gauges gauges)
      : HostingParts(parts), rebalancer_(rebalancer), gauges_(std::move(gauges)) {}

  /// Checks the load each second, until stop().
  void start();
  void stop() { is_stopped_ = true; }
  /// Tells what would move now, however short the overload is. An operator's order also moves
  /// slots that rest.
  Task<std::vector<control::MoveRow>> plan(bool is_ordered);
  /// Begins the moves of the last plan().
  void move_planned();

 private:
  Task<> relieve();
  Task<std::vector<NodeLoad>> ask_for_loads();
  [[nodiscard]] std::map<std::string, SlotLoad> busy_slots() const;
  [[nodiscard]] std::vector<SlotLoad> busiest_slots(bool is_ordered) const;
  std::vector<control::MoveRow> choose(const NodeLoad& own, const std::vector<NodeLoad>& others,
                                       const std::vector<SlotLoad>& all,
                                       const Rebalancer::PinsBySlot& pins_of);

  ClusterTasks tasks_{loop_, system_};
  Rebalancer& rebalancer_;
  const Gauges gauges_;
  std::vector<Offload> planned_;
  base::TimePoint next_round_at_{};
  std::uint32_t checks_ = 0;
  bool is_stopped_ = false;
};

}  // namespace troupe::node
