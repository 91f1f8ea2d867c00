#pragma once

#include <string>

#include "actors/activation.hpp"
#include "actors/message/envelope.hpp"

// A message is known by its name. So one of a program may pass for a JobOffer, a RunStep, a
// StoredDelivery or an UrgentDelivery, which the runtime handles itself.

namespace troupe::actors {

/// Whether it has one of these names, but is not the runtime's. `context` is for decoding.
[[nodiscard]] bool is_namesake(const MessageBlock& message, const void* context);

/// Why such a message has not run, and what to do.
[[nodiscard]] std::string advice_for_namesake(const MessageBlock& message);

/// In the actor's turn, for a message that has left the ledger: makes a dead letter of a namesake.
/// Returns false, and leaves the message, if it is any other.
[[nodiscard]] bool refuse_namesake(Activation actor, Envelope& message);

}  // namespace troupe::actors
