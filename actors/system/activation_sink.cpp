#include "actors/system/activation_sink.hpp"

#include <utility>

#include "actors/system/activations.hpp"
#include "actors/system/system_core.hpp"

namespace troupe::actors {

ActivationSink::ActivationSink(std::shared_ptr<Activations> table, MessageSink& actual,
                               ActorAddress address, const AnyRef& by_name)
    : StandInSink(actual, by_name.sink()),
      table_(std::move(table)),
      address_(std::move(address)),
      by_name_(by_name),
      is_local_(actual.local_cell() != nullptr) {}

ActivationSink::~ActivationSink() {
  table_->forget(*this);
}

/// Then each message goes by name, which also keeps their order in a move (G2). A spawned actor
/// does not sleep, and this node may still know an earlier holder of its name.
bool ActivationSink::may_sleep_unseen() {
  if (!is_local_ && !is_hosted_.load(std::memory_order_relaxed)) {
    const RefResolver* const resolver = system().resolver();
    is_hosted_.store(resolver != nullptr && resolver->is_hosted(address_.name),
                     std::memory_order_relaxed);
  }
  return is_hosted_.load(std::memory_order_relaxed);
}

/// After a stop, a message to the name would start an actor that the program has ended.
bool ActivationSink::has_heir() const {
  return !is_stopped() && by_name_ && by_name_.sink()->prospect({}) == base::Outcome::accepted;
}

bool ActivationSink::follows_name() {
  return (may_sleep_unseen() || actual().prospect(address_.actor) != base::Outcome::accepted) &&
         has_heir();
}

base::Outcome ActivationSink::deliver(Envelope&& envelope) {
  const bool is_message = envelope->kind == BlockKind::message;
  if (!is_local_ && is_message) {
    // Its node would take the message for one to the name, because a singleton is sent to by
    // number.
    if (is_stopped()) {
      return base::Outcome::stopped;
    }
    if (may_sleep_unseen() && has_heir()) {
      return by_name_.deliver(std::move(envelope));
    }
  }
  envelope->target = address_.actor;
  const base::Outcome outcome = actual().deliver(std::move(envelope));
  const bool is_gone = outcome == base::Outcome::stopped || outcome == base::Outcome::node_lost;
  if (!is_gone || !is_message || !has_heir()) {
    return outcome;
  }
  // NOLINTNEXTLINE(bugprone-use-after-move): a refused message stays with the caller
  return by_name_.deliver(std::move(envelope));
}

base::Outcome ActivationSink::prospect(base::ActorId target) {
  const base::Outcome own = actual().prospect(target);
  return own == base::Outcome::accepted || has_heir() ? base::Outcome::accepted : own;
}

bool ActivationSink::call_when_room(base::ActorId actor, std::function<bool()> retry) {
  return way().call_when_room(actor, std::move(retry));
}

MessageSink::Reached ActivationSink::reached(base::ActorId actor) {
  return way().reached(actor);
}

}  // namespace troupe::actors
