#pragma once

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstdint>
#include <utility>

#include "base/clock.hpp"

namespace troupe::actors {

/// Ends a turn that takes too long with few messages. Reads the clock after 3 steps, 4, 8 and so
/// on, so that a turn with one message costs nothing. A long turn ends within about twice `time_max`, or when
/// its handler returns or awaits.
///
/// Belongs to the thread that runs the turn.
class TurnClock {
 public:
  explicit TurnClock(const base::Clock& clock) : clock_(clock) {
    current_ = this;
    charge_ = 0;
  }
  TurnClock(const TurnClock&) = delete;
  TurnClock& operator=(const TurnClock&) = delete;

  /// To be asked after each step, such as a message.
  [[nodiscard]] bool is_over() {
    if (++steps_ < next_look_) {
      return false;
    }
    const base::TimePoint now = clock_.coarse_now();
    end_ = std::min(end_, now + time_max);
    const bool is_late = now >= end_;
    next_look_ = is_late ? 0 : std::bit_ceil(steps_ + 1);  // the next steps are late, too
    return is_late;
  }

  /// For a step whose time is known. A long one ends the turn.
  void note_step(base::Duration time) {
    if (time >= time_max) {
      end_ = {};
      next_look_ = 0;
    }
  }

  /// Counts other work of the running turn, such as a spawn, as one message. Returns the count.
  static std::uint32_t charge() { return ++charge_; }
  /// The running message does not count. The time of the turn stays bounded.
  static void waive() { --charge_; }
  [[nodiscard]] static std::uint32_t take_charge() { return std::exchange(charge_, 0); }
  /// The clock of the running turn.
  [[nodiscard]] static TurnClock& current() { return *current_; }

 private:
  static constexpr base::Duration time_max = std::chrono::milliseconds{5};

  [[gnu::visibility("default")]]
  static inline constinit thread_local std::uint32_t charge_ = 0;
  [[gnu::visibility("default")]]
  static inline constinit thread_local TurnClock* current_ = nullptr;

  const base::Clock& clock_;
  std::uint32_t steps_ = 0;
  std::uint32_t next_look_ = 3;
  base::TimePoint end_ = base::time_never;
};

}  // namespace troupe::actors
