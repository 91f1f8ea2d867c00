#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "actors/actor.hpp"

// For actors that stand for a connection or a room; installed as <troupe/sessions.hpp>. `actor` is
// always `*this`: each function throws std::logic_error unless that actor's own code calls it.

namespace troupe {

namespace actors::detail {
void leave_topic(const Actor& actor, const std::string& topic, std::uint32_t type);
void put_before_mailbox(const Actor& actor, Envelope message);
}  // namespace actors::detail

using actors::ReceiveTimeoutOptions;

/// Ends the actor's subscriptions to a topic. Does nothing if it has none.
///
/// From the actor's next handler on, the topic puts nothing more into its mailbox. Messages that
/// are there already are still handled. Like subscribe(), it is not undone if the handler throws.
inline void unsubscribe(const actors::Actor& actor, const std::string& topic) {
  actors::detail::leave_topic(actor, topic, actors::Subscription::any_type);
}

/// The same for the messages M only.
template <base::Message M>
void unsubscribe(const actors::Actor& actor, const std::string& topic) {
  actors::message_type<M>.visit_names(
      [&](std::string_view name) { actors::detail::leave_topic(actor, topic, base::fnv1a(name)); });
}

/// Has the actor handle a message before all that wait in its mailbox or its stash. With it,
/// on_start() can begin a coroutine, for which other messages wait unless the class is reentrant:
///
///   void on_start() override { troupe::handle_first(*this, Load{}); }
///   troupe::Task<> on(Load) { prices_ = (co_await shop_.ask<GetPrices>()).value(); }
///
/// Several calls keep their order. The message ends with the actor's object. If on_start() has
/// called this, and the handler throws or stops the actor, then the start has failed. Throws
/// std::logic_error if the protocol lacks M.
template <base::Message M>
void handle_first(const actors::Actor& actor, M message) {
  actors::detail::put_before_mailbox(
      actor, actors::Envelope::of(actors::BlockKind::message, actors::message_type<M>,
                                  std::move(message), actors::Answerable::yes));
}

}  // namespace troupe
