#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "actors/actor_ref.hpp"
#include "actors/message/block_function.hpp"
#include "actors/message/envelope.hpp"
#include "actors/rules/exit_reason.hpp"
#include "actors/rules/supervision.hpp"

namespace troupe::actors {

class Actor;

/// The kinds of system messages (MessageBlock::control). They overtake users' messages and are
/// never refused.
enum class Control : std::uint8_t {
  stop,              ///< StopOrder
  children_ended,    ///< to a parent that waits for its children, or has many ended ones
  child_failed,      ///< Ending, to the parent of a child that has used up its restarts
  restart,           ///< to a failed actor: make the next object
  kill,              ///< to a child that did not stop in time
  children_overdue,  ///< to a parent: a child's stop_timeout has passed
  watch,             ///< WatchOrder, to the watched
  unwatch,           ///< WatchOrder
  terminated,        ///< Ending, to the watcher
  resume,            ///< Wake: a coroutine continues
  released,          ///< the name of an actor that ended is free again
  call,              ///< Call: a function to run in the actor
  stored,            ///< Call, from the store, a topic or another node; runs in every state
  answer,            ///< Envelope: the answer to one of OpenRequests
  move,              ///< MoveOrder
  work,              ///< Call of stored work: as `call`, but it waits for a restart
  urgent,            ///< UrgentRequest; runs in every state
  found,             ///< FoundActor, to the watcher of a name
};

/// Makes the object of an actor, at its start and for each restart.
using ActorFactory = std::function<std::unique_ptr<Actor>()>;

struct StopOrder {
  ExitReason reason = ExitReason::stopped;
  std::string text;
  /// Gets the remaining messages. If it is empty, they become dead letters.
  AnyRef successor;
};
/// Ends an actor as soon as it loses nothing by that; see ActorCell::tie(). Until then it works on.
struct MoveOrder {
  AnyRef successor;  ///< gets the remaining messages; empty: the actor stays
};
struct WatchOrder {
  AnyRef watcher;
};
/// The answer to a TroupeNameWatch.
struct FoundActor {
  std::uint64_t lookup = 0;
  AnyRef actor{};                                   ///< empty if there is none
  base::Outcome outcome = base::Outcome::accepted;  ///< of the request
  bool may_have_arrived = false;
};
/// How an actor ended or failed.
struct Ending {
  AnyRef actor;
  ExitReason reason = ExitReason::stopped;
  std::string text{};   ///< to read, not to parse
  std::string label{};  ///< the actor's name or class; only for its parent
  std::string restarting_parent{};  ///< the name whose restart of its subtree has ended the actor
};
struct Wake {
  std::uint64_t token = 0;
};
struct Call {
  BlockFunction<void()> function;
};
/// A request that passes the mailbox. If the actor ends first, it is answered as it is destroyed.
struct UrgentRequest {
  explicit UrgentRequest(Envelope request) : message(std::move(request)) {}
  UrgentRequest(UrgentRequest&&) noexcept = default;
  ~UrgentRequest();

  Envelope message;
};

template <class T>
Envelope control_envelope(Control control, base::ActorId target, T value) {
  Envelope envelope = Envelope::of(BlockKind::control, local_type<T>, std::move(value));
  envelope->control = static_cast<std::uint8_t>(control);
  envelope->target = target;
  return envelope;
}

}  // namespace troupe::actors
