#pragma once

#include <coroutine>
#include <cstdint>

#include "base/clock.hpp"

namespace troupe::actors {

class Suspension;
class Timers;

namespace detail {

/// The time of the actor that runs on this thread. For coroutines that are not member functions.
/// Throws std::logic_error outside of an actor.
[[nodiscard]] base::TimePoint current_time();

/// `co_await Pause{d}` continues after `d`. A pause of 0 continues at once, unless the actor's turn
/// is over. For coroutines that run in an actor. Await it once. The timer ends with the coroutine.
class [[nodiscard]] Pause {
 public:
  explicit Pause(base::Duration duration) : duration_(duration) {}
  /// Copies a pause that has not begun.
  Pause(const Pause& other) : duration_(other.duration_) {}
  Pause& operator=(const Pause&) = delete;
  ~Pause() {
    if (timer_ != 0) {
      cancel();
    }
  }

  [[nodiscard]] bool await_ready() const { return false; }
  bool await_suspend(std::coroutine_handle<> waiting);
  void await_resume() { timer_ = 0; }
  /// Instead of awaiting the pause: makes it the timeout of another wait of the running actor.
  void limit(const Suspension& wait);

 private:
  void cancel();

  base::Duration duration_;
  Timers* timers_ = nullptr;
  std::uint64_t timer_ = 0;
};

/// See Actor::saved().
class [[nodiscard]] Saved {
 public:
  [[nodiscard]] bool await_ready() const { return false; }
  bool await_suspend(std::coroutine_handle<> waiting);
  void await_resume() {}
};

}  // namespace detail

}  // namespace troupe::actors
