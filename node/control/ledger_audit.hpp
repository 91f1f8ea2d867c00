#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "actors/message/ledger.hpp"

namespace troupe::node {

/// Tells a lost message from one that moves while a node counts (G5). A thread counts a message and
/// moves it in two steps, so one reading proves no loss. Only a difference that lasts does.
///
/// A lock would give a true count, but slow down each message. So the readings decide, by the first
/// rule that applies. The examples give the missing messages of each reading.
///
/// 1. One reading adds up while no counter changes: no loss. Example: 1, 1, 0.
/// 2. Most such quiet readings show the least difference: a loss. Example: 1, 2, 1, 1, 3, 1.
/// 3. The least difference of all readings exceeds their spread: a loss. Example: 50, 52, 51, 50.
/// 4. Anything else is noise. Example: 3, 5, 2, 4.
///
/// Not thread-safe.
class LedgerAudit {
 public:
  /// The parts are read in this order.
  struct Reading {
    actors::LedgerSnapshot before{};
    std::uint64_t queued = 0;   ///< in mailboxes, or waiting for a name
    std::uint64_t in_hand = 0;  ///< see Ledger::count_in_hand()
    actors::LedgerSnapshot after{};
  };
  /// Fewer readings show no difference that lasts.
  static constexpr std::size_t readings_min = 4;

  void add(const Reading& reading);

  /// Whether a reading has added up exactly, so that no further one is needed.
  [[nodiscard]] bool has_proof() const { return has_proof_; }
  [[nodiscard]] std::size_t readings() const { return differences_.size(); }
  [[nodiscard]] bool has_lasting_difference() const;

 private:
  /// What each reading shows at least. Positive: messages are missing. Negative: too many are
  /// found.
  std::vector<std::int64_t> differences_;
  std::vector<std::int64_t> quiet_differences_;  ///< of the readings during which no count changed
  bool has_proof_ = false;
};

}  // namespace troupe::node
