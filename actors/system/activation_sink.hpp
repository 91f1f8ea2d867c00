#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>

#include "actors/actor_ref.hpp"

namespace troupe::actors {

class Activations;

/// The route of a named actor's self(). Its messages follow the name, unless its activation has
/// stopped.
///
/// Thread-safe. Made by Activations; see docs/decisions/self-follows-the-name.md.
class ActivationSink final : public StandInSink {
 public:
  ~ActivationSink() override;
  static void* operator new(std::size_t bytes) { return ::operator new(bytes); }
  static void operator delete(void* memory) { ::operator delete(memory); }

  /// Null for any other reference.
  [[nodiscard]] static ActivationSink* of(const AnyRef& ref) {
    return ref && ref.route() != ref.sink() ? static_cast<ActivationSink*>(ref.route()) : nullptr;
  }

  base::Outcome deliver(Envelope&& envelope) override;
  [[nodiscard]] base::Outcome prospect(base::ActorId target) override;
  bool call_when_room(base::ActorId actor, std::function<bool()> retry) override;
  [[nodiscard]] ActorAddress address_of(base::ActorId /*actor*/) const override { return address_; }
  [[nodiscard]] Reached reached(base::ActorId actor) override;

  [[nodiscard]] const AnyRef& by_name() const { return by_name_; }
  [[nodiscard]] AnyRef by_number() const { return {actual(), address_.actor}; }
  /// Whether the next message would go to the name.
  [[nodiscard]] bool follows_name();
  [[nodiscard]] bool is_stopped() const { return is_stopped_.load(); }

 private:
  friend class Activations;
  ActivationSink(std::shared_ptr<Activations> table, MessageSink& actual, ActorAddress address,
                 const AnyRef& by_name);

  [[nodiscard]] bool may_sleep_unseen();
  [[nodiscard]] bool has_heir() const;
  [[nodiscard]] MessageSink& way() { return follows_name() ? *by_name_.sink() : actual(); }

  /// Shared with its system and the other sinks, because references outlive their system.
  const std::shared_ptr<Activations> table_;
  const ActorAddress address_;
  const AnyRef by_name_;
  const bool is_local_;
  std::atomic<bool> is_hosted_{false};
  std::atomic<bool> is_stopped_{false};
};

}  // namespace troupe::actors
