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
/// For four messages that have left, three may come. So the mailbox returns to its bound, and that
/// of a stuck actor does not grow (G4). Not thread-safe.
class Overdraft {
 public:
  /// A quick actor has room again within this time. Loans would only split its senders' batches.
  static constexpr base::Duration grace = std::chrono::milliseconds{20};
  /// If a message takes so long, each one lets another in. To wait for two might pass a timeout.
  static constexpr base::Duration slow_step = std::chrono::milliseconds{500};

  struct Level {
    std::uint32_t messages = 0;
    std::size_t bytes = 0;  ///< 0 unless the mailbox has a bound for them
  };

  /// For a sender that has found no room. Returns how many of its messages may come nevertheless.
  [[nodiscard]] std::uint32_t lend(Level level, Level wanted, base::TimePoint now);
  /// A sender has found room.
  void end() { since_.reset(); }

 private:
  void follow(Level level, base::TimePoint now);

  std::optional<base::TimePoint> since_;  ///< when the first sender found no room
  base::TimePoint stepped_at_;            ///< when a message had last left
  Level ceiling_;
  std::uint32_t seen_ = 0;      ///< messages at the last call
  std::uint32_t awaited_ = 0;   ///< lent, and not seen yet
  std::uint32_t quarters_ = 0;  ///< of messages that may come
};

}  // namespace troupe::actors
