#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "registry/member.hpp"

// Which slots an overloaded node gives to which other nodes. A pure function.

namespace troupe::node {

/// A load is the number of actors that run or wait for a worker, for each worker.
struct NodeLoad {
  registry::Member member{};
  double load = 0;
  std::uint32_t workers = 1;
};
struct SlotLoad {
  std::string slot{};
  std::string kind{};
  double busy = 0;  ///< the workers that its actors keep, on average
  std::size_t busy_actors = 1;
};
struct Offload {
  SlotLoad slot{};
  NodeLoad to{};  ///< before it gets anything
};

/// For each other node in one plan, so that a wrong estimate does little harm.
inline constexpr std::size_t offloaded_slots_max = 16;

/// Gives the busiest slots to nodes with at most half of this node's load, as long as this node has
/// more work than workers and those do not. So no move makes another one necessary.
[[nodiscard]] std::vector<Offload> plan_offloads(const NodeLoad& own, std::vector<SlotLoad> slots,
                                                 const std::vector<NodeLoad>& others);

}  // namespace troupe::node
