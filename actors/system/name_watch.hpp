#pragma once

#include <cstdint>
#include <string>

#include "actors/actor_ref.hpp"

namespace troupe::actors {

/// A watch on its way to the actor of a name. It is a request, so that it keeps its position among
/// the watcher's messages (G8). Unlike those it starts no actor, passes the mailbox, and is never a
/// dead letter. The reply is the actor that is watched from then on, or empty if none runs.
struct TroupeNameWatch {
  using Reply = AnyRef;
  // The watcher. It is no reference, because names read this message under their locks.
  std::string node;
  std::uint64_t incarnation = 0;
  std::uint64_t actor = 0;
  /// It waits for an actor that the watcher's node has just started.
  bool awaits_start = false;
  TROUPE_MESSAGE(TroupeNameWatch, node, incarnation, actor, awaits_start)
};

[[nodiscard]] inline bool is_name_watch(const MessageBlock& message) {
  return message.type_id == message_type<TroupeNameWatch>.id;
}
[[nodiscard]] bool is_watch_awaiting_start(MessageBlock& message);

/// Makes the sender a watcher of `holder`, which is a local actor or empty, and replies.
/// Thread-safe.
void answer_name_watch(Envelope watch, const AnyRef& holder);

}  // namespace troupe::actors
