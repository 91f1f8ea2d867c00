#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "base/queue_mark.hpp"

namespace troupe::actors {

/// Where a sender stands among those that wait for the workers of a pool.
struct QueuePosition {
  using Rank = std::pair<std::int64_t, std::int64_t>;

  std::string pool{};  ///< see WorkCounters::queue_of()
  int priority = 0;
  std::int64_t turn_us = 0;  ///< when it began to wait, or has last begun a job

  /// The lowest goes first.
  [[nodiscard]] Rank rank() const { return {-std::int64_t{priority}, turn_us}; }
};

/// What senders tell their node, so that it wakes those that sleep in their order.
///
/// Thread-safe. The functions do not block.
struct QueueNews {
  /// A sender's jobs have begun, so those of others can.
  struct Served {
    QueuePosition position{};  ///< before that
    std::uint32_t count = 1;   ///< of the others
    std::uint32_t list = 0;    ///< the base::WaitingList on which it has slept, or 0
  };

  /// For a mark with a position, which is stored.
  std::function<void(base::MarkRow)> on_asleep{};
  std::function<void(base::MarkRow)> on_awake{};
  std::function<void(Served)> on_served{};
  /// Without any, on_served() is not worth its cost.
  std::atomic<bool> has_sleepers{false};
};

}  // namespace troupe::actors
