#pragma once

#include <memory>
#include <utility>

#include "actors/actor.hpp"
#include "actors/cell/parts/idle_timer.hpp"

namespace troupe::actors {

/// Gets an actor's messages before the actor's own handlers do: for behaviours and the receive
/// timeout.
///
/// Belongs to the actor's turn. Lives as long as the actor. The actor's type is replaced with a
/// copy that dispatches to the interceptor, so that other actors pay nothing for it.
class Interceptor {
 public:
  Interceptor(ActorCell& cell, const ActorType& own) : cell_(cell), own_(own), idle_timer_(cell) {}

  /// The copy of the actor's type.
  [[nodiscard]] static const ActorType& type_for(const ActorType& own);
  [[nodiscard]] IdleTimer& idle_timer() { return idle_timer_; }
  /// Null: only the actor's own handlers.
  void set_behaviour(std::unique_ptr<BehaviourBase> behaviour) {
    behaviour_ = std::move(behaviour);
  }

  [[nodiscard]] bool is_in_use() const { return behaviour_ != nullptr || idle_timer_.is_set(); }
  [[nodiscard]] bool has_behaviour() const { return behaviour_ != nullptr; }
  Handled dispatch(Actor& actor, MessageBlock& block);
  /// Forgets what belonged to the actor's object.
  void reset();

 private:
  ActorCell& cell_;
  const ActorType& own_;
  /// Shared with its coroutines.
  std::shared_ptr<BehaviourBase> behaviour_;
  IdleTimer idle_timer_;
};

}  // namespace troupe::actors
