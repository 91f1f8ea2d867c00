#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/clock.hpp"

namespace troupe::actors {

/// Lets waiting senders into a mailbox that holds more than its bound, as after a move or after the
/// first messages of another node. Otherwise they would expire before the actor has worked off the
/// excess, although it steadily works.
///
/// It is a token bucket that the actor fills: for four messages that have left, three may come.
/// With a bound of 100 and a level of 500, eight handled messages admit six, and the level is 498.
/// So the mailbox returns to its bound, and that of a stuck actor does not grow (G4).
/// Not thread-safe.
class Overdraft {
 public:
  /// A quick actor has room again within this time. Loans would only split its senders' batches.
  static constexpr base::Duration grace = std::chrono::milliseconds{20};
  /// If a message takes so long, it admits a whole one. A sender that waited for two might expire.
  static constexpr base::Duration slow_step = std::chrono::milliseconds{500};

  struct Level {
    std::uint32_t messages = 0;
    std::size_t bytes = 0;  ///< 0 unless the mailbox has a bound for them
  };

  /// For a sender that has found no room. Returns how many of its messages may come nevertheless.
  [[nodiscard]] std::uint32_t lend(Level level, Level wanted, base::TimePoint now);
  /// A sender has found room.
  void end() { blocked_since_.reset(); }

 private:
  void track_level(Level level, base::TimePoint now);

  std::optional<base::TimePoint> blocked_since_;  ///< when the first sender found no room
  base::TimePoint last_departure_;                ///< when a message had last left
  Level ceiling_;  ///< the level after the last arrival without a loan. No loan exceeds it
  std::uint32_t last_messages_ = 0;  ///< messages at the last call
  std::uint32_t in_transit_ = 0;     ///< lent, and not seen yet
  std::uint32_t earned_ = 0;         ///< tokens in the bucket
};

}  // namespace troupe::actors
