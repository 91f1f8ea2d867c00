#include "actors/durable/transaction.hpp"

#include <utility>

namespace troupe::actors {

AskError error_after(StoredPart part, AskError error) {
  // A refusal says that nothing has changed, unless the handler has asked for that (G15).
  if (error.kind != AskError::Kind::refusal || part != StoredPart::by_wait) {
    return error;
  }
  return AskError::of_exception(
      AskError::Kind::may_have_run,
      "it was refused after its handler had stored changes. They are undone if the message "
      "has `once` and the class is not reentrant. If they are to stay, call `co_await saved()`. "
      "The reason: " +
          error.reason);
}

void Transaction::hold(base::ActorId request, ActorState& state) {
  held_ = request;
  for (ActorState::Output& output : state.take_fresh()) {
    if (output.awaits_commit) {
      held_output_.push_back(std::move(output));
    } else {
      state.put(std::move(output));
    }
  }
}

void Transaction::commit(ActorState& state) {
  std::vector<ActorState::Output> later = state.take_fresh();
  for (auto* const outputs : {&held_output_, &later}) {
    for (ActorState::Output& output : std::exchange(*outputs, {})) {
      state.put(std::move(output));
    }
  }
}

std::vector<ActorState::Output> Transaction::undo(ActorState& state) {
  std::vector<ActorState::Output> undone = std::exchange(held_output_, {});
  for (ActorState::Output& output : state.take_fresh()) {
    // A coroutine that has refused by its ReplyTo goes on, and may wait for such a call.
    if (output.outlasts_undo) {
      state.put(std::move(output));
    } else {
      undone.push_back(std::move(output));
    }
  }
  return undone;
}

}  // namespace troupe::actors
