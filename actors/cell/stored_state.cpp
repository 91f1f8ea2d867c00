#include <string>
#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/cell_parts.hpp"
#include "actors/cell/system_core.hpp"
#include "actors/coroutine/pause.hpp"

// The turns of an actor with TROUPE_STATE. See StateKeeper.

namespace troupe::actors {

namespace {

constexpr const char* receiver_lacks_state =
    "only actors with TROUPE_STATE get messages of deliver()";

base::Result<StoredDelivery> delivery_in(MessageBlock& message) {
  if (message.type == &message_type<StoredDelivery>) {
    return message.as<StoredDelivery>();
  }
  base::Bytes encoded;
  encode_body(message, encoded, true);
  return base::from_wire<StoredDelivery>(encoded);
}

}  // namespace

bool detail::Saved::await_suspend(std::coroutine_handle<> waiting) {
  const Suspension suspension = Suspension::of_current_actor(waiting);
  if (StateKeeper* state = ActorCell::current_state()) {
    state->call_when_stored([suspension] { suspension.resume(); });
  } else {
    suspension.resume();
  }
  return true;
}

StateKeeper* ActorCell::state_of_object() const {
  return has_object() ? parts_->state.get() : nullptr;
}

void ActorCell::skip_state_comparison() {
  parts_->state->skip_comparison();
}

bool ActorCell::begin_once(const RequestKey& key) {
  OnceRequests& once = parts_->state->once();
  const bool is_out_of_stash = asker_->to.sink == this && once.is_open(key, asker_->to.request);
  if (key.text.empty() || is_out_of_stash) {
    return true;
  }
  const bool is_delivered =
      key.number != 0 || (asker_->to.sink == this && once.is_delivered(asker_->to.request));
  if (Envelope answer = once.answer_to(key)) {
    if (is_asked()) {
      once.keep_answer_until(key, asker_->deadline);
    }
    reply(std::move(answer));
  } else if (const base::ActorId request = once.open(key, take_reply_right(), id(), is_delivered)) {
    asker_->to = {this, request};
    return true;
  }
  skip_state_comparison();
  return false;
}

/// Handles what is in a message of deliver(), once. Returns false if it is another message.
bool ActorCell::take_delivery(MessageInHand& message) {
  if (message->type_id != message_type<StoredDelivery>.id) {
    return false;
  }
  if (type().state == nullptr) {
    make_dead_letter(message, base::Outcome::refused, receiver_lacks_state);
    return true;
  }
  const auto delivery = delivery_in(*message);
  if (!delivery.ok()) {
    make_dead_letter(message, base::Outcome::undecodable, delivery.error().context);
    return true;
  }
  Asker asker{message->reply(), message->by_name, message->deadline, message->sender};
  asker_ = &asker;
  guarded([&] {
    OnceRequests& once = parts_->state->once();
    once.forget_refusals_before(*delivery);
    if (once.is_early(*delivery)) {
      take_reply_right().fail({AskError::Kind::not_run, base::Outcome::mailbox_full,
                               "an earlier delivery has no answer yet"});
      skip_state_comparison();
      return;
    }
    if (!begin_once(delivery->key)) {
      return;
    }
    if (delivery->is_recalled) {
      throw Refusal{"an operator has recalled it"};
    }
    const Envelope content =
        Envelope::encoded(BlockKind::message, delivery->type_id, delivery->shape, delivery->body);
    const Handled handled = type().dispatch(*actor_, *this, *content);
    if (handled == Handled::suspended && !type().is_reentrant) {
      parts_->state->note_waiting_delivery();
    }
    if (handled == Handled::not_understood) {
      throw Refusal{"the receiver's protocol has no such message"};
    }
    if (handled == Handled::undecodable || handled == Handled::banned) {
      throw Refusal{std::exchange(parts_->undecodable, {})};
    }
  });
  asker_ = nullptr;
  message.drop();
  system().count_delivered();
  return true;
}

void ActorCell::take_urgent(Envelope message) {
  if (type().state != nullptr) {
    parts_->state->add_urgent(std::move(message));
    return;
  }
  system().count_sent();
  system().dead_letter(std::move(message),
                       {AskError::Kind::not_run, base::Outcome::refused, receiver_lacks_state});
}

void ActorCell::state_loaded(const base::Result<base::StateStore::State>& stored) {
  // Otherwise it was stopped before it began.
  if (state_ == State::failed && parts_->state->load(stored)) {
    create_actor();
  }
}

void ActorCell::state_saved() {
  if (state_ == State::stopping && !has_children()) {
    finish_stop();
  }
}

/// User code has run.
void ActorCell::settle_state() {
  if (!has_object() || crashed_) {
    return;
  }
  guarded([&] { parts_->state->note_changes(*actor_); });
  if (!crashed_) {
    parts_->state->settle();
  }
}

}  // namespace troupe::actors
