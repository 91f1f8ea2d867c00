#include "actors/system/name_watch.hpp"

#include "actors/cell/actor_cell.hpp"
#include "actors/durable/runtime_messages.hpp"
#include "actors/system/system_core.hpp"

namespace troupe::actors {

bool is_watch_awaiting_start(MessageBlock& message) {
  return is_name_watch(message) && value_in<TroupeNameWatch>(message).value_or({}).awaits_start;
}

void answer_name_watch(Envelope watch, const AnyRef& holder) {
  const auto from = value_in<TroupeNameWatch>(*watch);
  RefResolver* const resolver = holder ? holder.sink()->system().resolver() : nullptr;
  // Without a watcher, it only asks who has the name.
  // Now, and not when the watcher has the reply: its next message may end the actor.
  if (from.ok() && from->actor != 0 && resolver != nullptr) {
    const AnyRef watcher = resolver->ref_for({{from->node, from->incarnation}, {from->actor}, {}});
    (void)holder.deliver(control_envelope(Control::watch, holder.id(), WatchOrder{watcher}));
  }
  // The thread may run a stored actor, whose replies wait for its state.
  ActorCell::call_outside([&] {
    ReplyRight{*watch}.send(Envelope::of(BlockKind::reply, message_type<AnyRef>, holder));
  });
}

}  // namespace troupe::actors
