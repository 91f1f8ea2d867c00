#pragma once

#include <cstdint>

#include "actors/scheduler/timers.hpp"
#include "base/clock.hpp"

namespace troupe::actors {

class Actor;
class ActorCell;
struct ReceiveTimeoutOptions;

/// Tells an actor that no message has come for a while; see Actor::set_receive_timeout().
///
/// Belongs to the actor's turn. Lives as long as the actor.
class IdleTimer {
 public:
  explicit IdleTimer(ActorCell& cell) : cell_(cell) {}

  void start(Actor& actor, base::Duration idle_max, ReceiveTimeoutOptions options);
  void stop();
  [[nodiscard]] bool is_set() const { return idle_max_ > base::Duration{0}; }
  /// To be called before each message.
  void message_came();
  /// The actor is idle from now on.
  void handler_ended();

 private:
  void arm(base::Duration delay);
  void look();
  void tell_if_idle();

  ActorCell& cell_;
  Actor* actor_ = nullptr;
  /// 0 if the timer is stopped.
  base::Duration idle_max_{0};
  base::TimePoint idle_since_;
  Timers::Id timer_ = 0;
  /// Raised by stop(): a timer of an earlier round may still be due.
  std::uint64_t round_ = 0;
  /// The actor was told, and no message has come since.
  bool is_told_ = false;
  bool ignores_timers_ = false;
  bool is_last_message_ignored_ = false;
};

}  // namespace troupe::actors
