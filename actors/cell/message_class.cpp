#include "actors/cell/message_class.hpp"

#include "actors/cell/parts/actor_timers.hpp"
#include "actors/message/topic_label.hpp"
#include "actors/request/pending_requests.hpp"
#include "actors/state/delivery.hpp"

namespace troupe::actors {

Runnable::NextWork work_of(const MessageBlock& message, const PendingRequests& requests) {
  if (message.type_id == message_type<StoredDelivery>.id) {
    return {Turn::Class::stored};
  }
  const ReplyAddress asker = message.reply();
  if (!asker) {
    const bool is_tick = ActorTimers::source_of(message) != ActorTimers::Source::none;
    return {is_from_topic(message) ? Turn::Class::topics
            : is_tick              ? Turn::Class::timers
                                   : Turn::Class::tells};
  }
  // The first asker has waited once already. A second wait would outlast its deadline (G21).
  if (asker.sink == &requests) {
    if (const base::TimePoint deadline = requests.deadline_of_caller(asker.request);
        deadline != base::time_never) {
      return {Turn::Class::continued, deadline};
    }
  }
  // Another node does not say whether a first asker waits, but only an actor can have one.
  const bool is_from_actor = (message.sender.value & ~MessageBlock::remote_sender.value) != 0;
  return {is_from_actor ? Turn::Class::relayed : Turn::Class::asks, message.deadline};
}

}  // namespace troupe::actors
