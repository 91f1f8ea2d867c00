#pragma once

#include <cstdint>
#include <functional>

#include "base/clock.hpp"

namespace troupe::base {

/// Events from outside, such as those of sockets, that a worker thread can wait for and handle. A
/// worker without work waits here. So it runs the actor to which a message has come, and no other
/// thread has to be woken. Tokio's workers wait for its I/O driver in the same way.
///
/// Thread-safe.
class Driver {
 public:
  enum class Waited : std::uint8_t {
    handled,    ///< something has happened, or wake() was called
    timed_out,  ///< nothing has happened for the given time
    refused,    ///< it has not waited: another thread waits, or the driver does not run
  };

  virtual ~Driver() = default;
  /// Waits for events and handles them.
  [[nodiscard]] virtual Waited wait(Duration longest) = 0;
  /// Ends the wait of the thread that waits now, or of the next one.
  virtual void wake() = 0;
  /// Handles events without waiting for them. Does little if another thread waits for them.
  virtual void poll() = 0;

  /// The driver's own thread is the watchdog of the workers. It calls `on_alarm` when an alarm has
  /// been set for `delay`, and perhaps at other times. Call this before that thread starts.
  virtual void set_watchdog(Duration delay, std::function<void()> on_alarm) = 0;
  /// False if the watchdog has other work, or does not run. Then no call of `on_alarm` is promised.
  [[nodiscard]] virtual bool set_alarm() = 0;
  virtual void cancel_alarm() = 0;

  /// Set by a thread that calls poll() soon if this is true. A driver sets it instead of
  /// waking a thread. Null for other threads.
  [[gnu::visibility("default")]]
  static inline constinit thread_local bool* is_poll_due = nullptr;
};

}  // namespace troupe::base
