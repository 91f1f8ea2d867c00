#include "node/migration/offload_plan.hpp"

#include <algorithm>
#include <functional>
#include <utility>

namespace troupe::node {

namespace {

/// Samples are not exact. If a node has given too little, the next plan mends that. If it has given
/// too much, the slots rest on the other node for minutes.
constexpr double bearable_load = 1.3;
constexpr double full_load = 1.1;
/// A long queue says that a node has too much work, but not how much.
constexpr double believed_load_max = 4;

struct Taker {
  const NodeLoad* node = nullptr;
  double load = 0;
  std::size_t slots = 0;

  [[nodiscard]] double load_with(double workers) const { return load + workers / node->workers; }
};

}  // namespace

std::vector<Offload> plan_offloads(const NodeLoad& own, std::vector<SlotLoad> slots,
                                   const std::vector<NodeLoad>& others) {
  std::vector<Taker> takers;
  for (const NodeLoad& other : others) {
    if (other.workers > 0 && other.load <= own.load / 2) {
      takers.push_back({&other, other.load});
    }
  }
  std::ranges::stable_sort(slots, std::greater{}, &SlotLoad::busy);
  const double stretch = std::min(own.load, believed_load_max);
  double load = stretch;
  std::vector<Offload> plan;
  for (SlotLoad& slot : slots) {
    // The workers that it would keep if it did not have to wait. An actor can use only one.
    const double wanted = std::min(slot.busy * stretch, static_cast<double>(slot.busy_actors));
    Taker* best = nullptr;
    for (Taker& taker : takers) {
      if (taker.slots < offloaded_slots_max && registry::does_host(taker.node->member, slot.kind) &&
          !registry::has_lower_version(taker.node->member, own.member, slot.kind) &&
          (best == nullptr || taker.load_with(wanted) < best->load_with(wanted))) {
        best = &taker;
      }
    }
    if (load <= bearable_load || best == nullptr || best->load_with(wanted) > full_load) {
      continue;
    }
    best->load = best->load_with(wanted);
    ++best->slots;
    load -= wanted / own.workers;
    plan.push_back({std::move(slot), *best->node});
  }
  return plan;
}

}  // namespace troupe::node
