#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/migration/rebalancer.hpp"
#include "node/migration/relief_plan.hpp"

namespace troupe::node {

/// What the workers of a node have done lately.
struct OwnLoad {
  std::uint32_t workers = 0;
  double load = 0;                       ///< see NodeLoad
  std::uint32_t overloaded_seconds = 0;  ///< in a row, until now
};

/// Has the Rebalancer move the busiest slots of a node that stays overloaded; see plan_relief().
///
/// Owned by the cluster thread. It asks the other nodes for their load only then.
class LoadBalancer {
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

  LoadBalancer(ClusterLoop& loop, actors::ActorSystem& system, Router& router, const Claims& claims,
               const Catalog& catalog, Rebalancer& rebalancer, Gauges gauges);

  /// Looks at the load each second, until stop().
  void start();
  void stop() { is_stopped_ = true; }
  /// Tells what would move now, however short the overload is.
  void plan(std::function<void(std::vector<control::MoveRow>)> done);
  /// Begins the moves of the last plan().
  void move_planned();

 private:
  struct Round;

  void begin_round(bool is_ordered, std::function<void(std::vector<control::MoveRow>)> done);
  [[nodiscard]] std::map<std::string, SlotLoad> busy_slots() const;
  void ask_for_load(const registry::Member& member, const std::shared_ptr<Round>& round);
  void survey(const std::shared_ptr<Round>& round);
  void end_round(Round& round);

  ClusterLoop& loop_;
  actors::ActorSystem& system_;
  Router& router_;
  const Claims& claims_;
  const Catalog& catalog_;
  Rebalancer& rebalancer_;
  const Gauges gauges_;
  std::vector<Relief> planned_;
  base::TimePoint next_round_at_{};
  std::uint32_t looks_ = 0;
  bool is_stopped_ = false;
};

}  // namespace troupe::node
