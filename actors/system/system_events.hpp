#pragma once

#include <cstdint>
#include <string>

#include "actors/rules/exit_reason.hpp"
#include "base/outcome.hpp"
#include "base/wire/message.hpp"

// What an ActorSystem publishes to its topic "system/events". An event is lost while the topic has
// no room.

namespace troupe::actors {

/// An actor has failed: it threw an exception, or a child has used up its restarts.
struct ActorFailed {
  std::string actor;         ///< its name, or else its class
  std::uint64_t number = 0;  ///< from its ActorId
  std::string text;          ///< to read, not to parse: for example what a handler threw
  TROUPE_MESSAGE(ActorFailed, actor, number, text)
};

/// An actor has used up its restarts and ends. The fields are those of its last ActorFailed.
struct ActorGivenUp {
  std::string actor;
  std::uint64_t number = 0;
  std::string text;
  TROUPE_MESSAGE(ActorGivenUp, actor, number, text)
};

/// A message has become a dead letter; see DeadLetter for the fields. Some are not published, and
/// appear only among the dead letters: a lost MessageLost, messages that a full mailbox dropped for
/// newer ones, and messages for which the topic itself has no room.
struct MessageLost {
  std::string message;
  std::uint64_t target = 0;
  std::uint64_t sender = 0;
  base::Outcome reason = base::Outcome::stopped;
  std::string cause;  ///< may be empty
  std::string receiver{};
  TROUPE_MESSAGE(MessageLost, message, target, sender, reason, cause, receiver)
};

}  // namespace troupe::actors
