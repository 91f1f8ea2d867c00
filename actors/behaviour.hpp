#pragma once

#include <memory>
#include <stdexcept>
#include <type_traits>
#include <utility>

#include "actors/actor.hpp"
#include "actors/cell/dispatch.hpp"

namespace troupe::actors {

/// A second set of handlers for an actor of class A, in use between become() and unbecome().
///
/// A behaviour lists some messages of A's protocol in its own `using Protocol`, and handles them in
/// functions `on`. The actor still handles the others, and all notices such as Terminated. A
/// behaviour that is a class inside of A can use A's private members through actor().
///
///   class Door : public Actor {
///    public:
///     using Protocol = troupe::Protocol<Open, Close, Knock>;
///     void on(const Open&) { become<Opened>(*this); }
///     …
///     struct Opened : Behaviour<Door> {
///       using Protocol = troupe::Protocol<Close>;
///       using Behaviour::Behaviour;
///       void on(const Close&) { actor().unbecome(); }
///     };
///
/// Belongs to the actor's turn. It is destroyed after it was replaced and its last coroutine has
/// ended, or when the actor restarts.
template <class A>
class Behaviour {
 public:
  using ActorClass = A;
  explicit Behaviour(A& actor) : actor_(&actor) {}

 protected:
  [[nodiscard]] A& actor() const { return *actor_; }

 private:
  A* actor_;
};

namespace detail {

template <class B>
class BehaviourOf final : public BehaviourBase {
 public:
  template <class... Args>
  explicit BehaviourOf(Args&&... args) : behaviour_(std::forward<Args>(args)...) {}
  Handled dispatch(ActorCell& cell, MessageBlock& block) override {
    return dispatch_to(behaviour_, cell, block, std::type_identity<ProtocolOf<B>>{});
  }

 private:
  B behaviour_;
};

}  // namespace detail

template <class B, class... Args>
void Actor::become(typename B::ActorClass& actor, Args&&... args) {
  static_assert(ProtocolOf<B>::template is_part_of<ProtocolOf<typename B::ActorClass>>,
                "a behaviour's Protocol must be a part of its actor's");
  static_assert(detail::check_notice_handlers<B>());
  if (&actor != this) {
    throw std::invalid_argument{"become() changes only the actor's own behaviour: pass it *this"};
  }
  become_any(std::make_unique<detail::BehaviourOf<B>>(actor, std::forward<Args>(args)...));
}

}  // namespace troupe::actors
