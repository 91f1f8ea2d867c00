#pragma once

#include <cstddef>

namespace troupe::node {

/// Waits for SIGTERM, SIGINT or SIGHUP. The first signal makes wait() return. A second one ends the
/// program at once with 128 + its number, as shells report it; StopSignals says what counts as a
/// second one. If SIGHUP was ignored, as under nohup, it stays ignored. A child process has the
/// former handlers.
///
/// At most waits_max objects exist at once, and a signal ends all their waits. Call wait() from one
/// thread. wake() is thread-safe.
class SignalWait {
 public:
  static constexpr std::size_t waits_max = 64;

  SignalWait();
  /// The last object restores the former signal handlers.
  ~SignalWait();
  SignalWait(const SignalWait&) = delete;
  SignalWait& operator=(const SignalWait&) = delete;

  /// Blocks until a signal comes or wake() is called. Returns the signal's number, or 0.
  int wait();
  /// Makes wait() return, now and later.
  void wake();

 private:
  int event_ = -1;
};

}  // namespace troupe::node
