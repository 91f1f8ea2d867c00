#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "actors/message/kind_table.hpp"

namespace troupe::actors {

/// How much memory the actors of each kind have lately needed for their states, and how much is
/// reserved for the actors that load now. It follows a large state at once, and forgets it slowly.
///
/// Thread-safe. Of two notes at the same moment, the larger one counts.
class LoadSizes {
 public:
  /// Expected of a kind that has loaded no state yet: the largest fields take so much.
  static constexpr std::uint32_t unknown_bytes = std::uint32_t{2} << 20U;

  /// An actor has loaded a state that takes so much memory.
  void note(KindId kind, std::uint64_t bytes);
  /// An actor begins to load. Give the result to release() when that is over.
  [[nodiscard]] std::uint32_t reserve(KindId kind);
  void release(std::uint32_t bytes) { reserved_.fetch_sub(bytes, std::memory_order_relaxed); }

  [[nodiscard]] std::uint64_t expected(KindId kind) const;
  [[nodiscard]] std::uint64_t reserved() const { return reserved_.load(std::memory_order_relaxed); }

 private:
  std::array<std::atomic<std::uint32_t>, kinds_max> measured_{};  ///< 0: not yet
  std::atomic<std::uint64_t> reserved_{0};
};

}  // namespace troupe::actors
