#include "actors/sessions.hpp"

#include <stdexcept>
#include <vector>

#include "actors/cell/cell_parts.hpp"

namespace troupe::actors {

namespace {

ActorCell& cell_of_caller(const Actor& actor, const char* function) {
  ActorCell& cell = detail::cell_of(actor);
  if (&cell != ActorCell::current()) {
    throw std::logic_error{std::string{function} +
                           " was called outside of its actor: send the actor a message whose "
                           "handler calls it with *this"};
  }
  return cell;
}

}  // namespace

void detail::leave_topic(const Actor& actor, const std::string& topic, std::uint32_t type) {
  ActorCell& cell = cell_of_caller(actor, "unsubscribe()");
  if (Names* const names = cell.system().names()) {
    names->unsubscribe_any(topic,
                           {.subscriber = cell.ref(), .type = type, .ready = cell.hold_messages()});
  }
}

void detail::put_before_mailbox(const Actor& actor, Envelope message) {
  ActorCell& cell = cell_of_caller(actor, "handle_first()");
  if (!cell.type().understands(message->type_id)) {
    throw std::logic_error{"handle_first() wants " + std::string{message->type->name} +
                           " in the Protocol of " + std::string{cell.type().name}};
  }
  cell.parts().use_timers(cell).mark_as_first(*message);
  Stash& stash = cell.parts().use_stash();
  // Those of earlier calls stay in front.
  std::vector<Envelope> firsts;
  while (cell.parts().has_first_message()) {
    firsts.push_back(stash.take_next());
  }
  firsts.push_back(std::move(message));
  for (; !firsts.empty(); firsts.pop_back()) {
    stash.put_first(std::move(firsts.back()));
  }
}

}  // namespace troupe::actors
