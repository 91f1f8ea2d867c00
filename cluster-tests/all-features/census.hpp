#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "node/testing/world.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::all_features {

/// Compares the counts that operators see with the jobs in the store, which it counts without their
/// marks. It also keeps jobs in each state through all faults, for a pool without workers.
///
/// Not thread-safe. Reports to World::problem().
class Census {
 public:
  explicit Census(harness::World& world) : world_(world) {}

  /// Submits the next of its batches, if the last one is stored.
  void submit();
  /// Call it often, from the end of the faults on.
  void compare();
  /// Requires that its own pool was counted right.
  void finish();

 private:
  using Counts = std::map<std::string, std::uint64_t>;  ///< by state
  using Pools = std::map<std::string, Counts>;

  [[nodiscard]] Pools count_store();
  void judge(const node::control::WorkLoadReply& shown, const Pools& present);
  template <class M>
  auto ask(const std::string& name, const M& message);

  harness::World& world_;
  std::size_t submitted_ = 0;
  std::shared_ptr<harness::Asked<node::control::BatchSubmitted>> submitting_;
  std::shared_ptr<harness::Asked<node::control::WorkLoadReply>> load_;
  base::TimePoint polls_at_{};
  Pools truth_;                        ///< when load_ was asked
  std::map<std::string, int> errors_;  ///< looks in a row, by pool
  bool has_agreed_ = false;
};

}  // namespace troupe::all_features
