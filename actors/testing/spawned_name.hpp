#pragma once

#include <string>
#include <utility>

#include "actors/actor_ref.hpp"

namespace troupe::testing {

/// The name of a probe or of a spawned actor in a TestSystem. A stored message needs it, because it
/// keeps only the name of its receiver. Not thread-safe.
class SpawnedName final : public actors::MessageSink {
 public:
  SpawnedName(std::string name, const actors::AnyRef& actor)
      : MessageSink(actor.sink()->system()), name_(std::move(name)), actor_(actor) {}

  void pass_to(const actors::AnyRef& next) { actor_ = next; }

  [[nodiscard]] base::Outcome deliver(actors::Envelope&& message) override {
    if (const base::Outcome outcome = prospect({}); outcome != base::Outcome::accepted) {
      return outcome;
    }
    message->target = actor_.id();
    return actor_.deliver(std::move(message));
  }
  /// As on a node, the name is free once its actor has ended.
  [[nodiscard]] base::Outcome prospect(base::ActorId /*target*/) override {
    const bool lives = actor_ && actor_.sink()->prospect(actor_.id()) == base::Outcome::accepted;
    return lives ? base::Outcome::accepted : base::Outcome::no_such_actor;
  }
  [[nodiscard]] actors::ActorAddress address_of(base::ActorId /*actor*/) const override {
    return {{}, {}, name_};
  }
  [[nodiscard]] Reached reached(base::ActorId /*actor*/) override {
    return {actor_.sink(), actor_.id()};
  }

 private:
  const std::string name_;
  actors::AnyRef actor_;
};

}  // namespace troupe::testing
