#pragma once

#include <atomic>
#include <cstdint>

#include "base/clock.hpp"

namespace troupe::base {

/// Wakes one thread that sleeps until it has work. It has no lock. With a condition variable, the
/// woken thread often takes the core from its waker, finds the waker's lock held, and sleeps again.
///
/// Any thread may call raise(). One thread calls the other functions, and then sees what was
/// written before the raise().
class WakeSignal {
 public:
  void raise();
  /// Returns whether it was raised since the last call of either function.
  bool take();
  /// The same, but first sleeps until it is raised or the time is over. It may return earlier.
  bool wait_for(Duration time);

 private:
  enum class State : std::uint32_t { quiet, raised, asleep };

  std::atomic<State> state_ = State::quiet;
};

}  // namespace troupe::base
