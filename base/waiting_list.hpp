#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/clock.hpp"

namespace troupe::base {

/// The position of a sender that sleeps although its work waits. It is stored as the due time of
/// the state, so that the store's index orders the senders by list, and within a list by time. See
/// docs/decisions/waiting-work-lives-in-the-store.md.
///
/// These due times lie in the years 1972 to 1974. So a release without lists wakes their actors.
struct WaitingList {
  static constexpr unsigned number_bits = 24;
  static constexpr unsigned time_bits = 32;
  static constexpr std::uint32_t number_max = (1U << number_bits) - 1;
  /// The list of the senders that wait for no receiver.
  static constexpr std::uint32_t only_time = 0;
  /// The list of the batches that wait for their start. Only their time or a message wakes them. It
  /// is the last one, so a view that reads only some senders finds all others first.
  static constexpr std::uint32_t unstarted = number_max;
  static constexpr WallTime first_due{Duration{std::int64_t{1} << (number_bits + time_bits)}};
  static constexpr WallTime last_due{2 * first_due.time_since_epoch() - Duration{1}};

  std::uint32_t number = only_time;
  /// When the sender has to wake, whatever its receivers do. It is stored in whole seconds.
  WallTime time = WallTime::max();

  [[nodiscard]] static constexpr bool holds(WallTime due) {
    return due >= first_due && due <= last_due;
  }
  /// Requires holds().
  [[nodiscard]] static constexpr WaitingList at(WallTime due) {
    const std::int64_t bits = (due - first_due).count();
    const std::int64_t seconds = bits & no_time;
    return {static_cast<std::uint32_t>(bits >> time_bits),
            seconds == no_time ? WallTime::max() : WallTime{std::chrono::seconds{seconds}}};
  }
  [[nodiscard]] constexpr WallTime due() const {
    // A time behind the year 2105 wakes its sender early, which does no harm.
    const std::int64_t seconds =
        time == WallTime::max()
            ? no_time
            : std::clamp<std::int64_t>(time.time_since_epoch() / std::chrono::seconds{1}, 0,
                                       no_time - 1);
    return first_due + Duration{(std::int64_t{number} << time_bits) + seconds};
  }

 private:
  static constexpr std::int64_t no_time = (std::int64_t{1} << time_bits) - 1;
};

/// False if a state with this due time has neither messages nor commands that wait.
[[nodiscard]] constexpr bool may_have_outbox(WallTime due) {
  return due == WallTime{} || WaitingList::holds(due);
}

}  // namespace troupe::base
