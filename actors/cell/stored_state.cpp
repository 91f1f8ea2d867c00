#include <string>
#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/cell_parts.hpp"
#include "actors/cell/job_run.hpp"
#include "actors/cell/system_core.hpp"
#include "actors/coroutine/pause.hpp"

// The turns of an actor with TROUPE_STATE. See StateKeeper.

namespace troupe::actors {

namespace {

constexpr const char* receiver_lacks_state =
    "only actors with TROUPE_STATE get messages of deliver() that are not idempotent";

/// For a receiver without state. Returns false if the delivery cannot become a job.
bool ask_for_job(const StoredDelivery& delivery, MessageBlock& message) {
  if (delivery.is_idempotent) {
    ReplyRight{message.reply(), message.by_name, message.deadline}.fail(
        {AskError::Kind::not_run, base::Outcome::refused, "the receiver has no state",
         takes_jobs_code});
  }
  return delivery.is_idempotent;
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
      key.number != 0 || (asker_->to.sink == this && parts_->state->is_stored_work(asker_->to.request));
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
  const auto delivery = value_in<StoredDelivery>(*message);
  if (!delivery.ok()) {
    make_dead_letter(message, base::Outcome::undecodable, delivery.error().context);
    return true;
  }
  if (type().state != nullptr) {
    Asker asker{message->reply(), message->by_name, message->deadline, message->sender};
    asker_ = &asker;
    guarded([&] { handle_delivery(*delivery); });
    blame(delivery->type_id);
    asker_ = nullptr;
  } else if (!ask_for_job(*delivery, *message)) {
    make_dead_letter(message, base::Outcome::refused, receiver_lacks_state);
    return true;
  }
  message.drop();
  system().ledger().count_handled(type().kind);
  return true;
}

void ActorCell::handle_delivery(const StoredDelivery& delivery) {
  StateKeeper& state = *parts_->state;
  OnceRequests& once = state.once();
  const auto again = [&] {
    Envelope same = request_of(delivery, sender());
    same->target = id();
    take_reply_right().move_into(*same);
    continue_trace(same);
    return same;
  };
  if (SenderReader* senders = state.work().senders(); senders && !senders->require(delivery.key.text)) {
    state.work().handle_next(again(), 0);
    skip_state_comparison();
    return;
  }
  once.forget_answers_before(delivery);
  if (once.is_early(delivery)) {
    take_reply_right().fail({AskError::Kind::not_run, base::Outcome::mailbox_full,
                             "an earlier delivery has no answer yet"});
    skip_state_comparison();
    return;
  }
  const bool is_counted = delivery.attempts > 0 && !delivery.is_recalled && once.is_new(delivery.key);
  const auto verdict = is_counted ? state.attempts().judge(delivery) : Attempts::Verdict::begin;
  if (verdict == Attempts::Verdict::store_first) {
    state.handle_when_stored(again());
    return;
  }
  if (!begin_once(delivery.key)) {
    return;
  }
  if (delivery.wants_reply) {
    once.keep_reply(asker_->to.request);
  }
  if (delivery.is_recalled) {
    throw Refusal{"an operator has recalled it"};
  }
  if (verdict == Attempts::Verdict::used_up) {
    throw Refusal{attempts_used_text(delivery.attempts)};
  }
  const Envelope content =
      Envelope::encoded(BlockKind::message, delivery.type_id, delivery.shape, delivery.body);
  const Handled handled = type().dispatch(*actor_, *this, *content);
  if (handled == Handled::suspended && !type().is_reentrant) {
    state.note_waiting_delivery();
  }
  if (handled == Handled::done || handled == Handled::suspended) {
    return;
  }
  const std::string why = handled == Handled::not_understood
                              ? "the receiver's protocol has no such message"
                              : std::exchange(parts_->use_rare().undecodable, {});
  if (handled == Handled::banned || !delivery.is_expected) {
    throw Refusal{why};
  }
  if (is_counted) {
    state.attempts().take_back(delivery.key.text);
  }
  take_reply_right().fail({AskError::Kind::not_run, base::Outcome::stopped,
                           "it waits for the same version of the program: " + why});
}

/// Returns false if it is another message, or if the actor has workers for it.
bool ActorCell::take_job_offer(MessageInHand& message) {
  if (message->type_id != message_type<JobOffer>.id || type().passes_jobs_on) {
    return false;
  }
  const auto offer = value_in<JobOffer>(*message, decode_context());
  if (!offer.ok()) {
    make_dead_letter(message, base::Outcome::undecodable, offer.error().context);
    return true;
  }
  run_offered_job(*this, offer.value(),
                  {message->reply(), message->by_name, message->deadline});
  message.drop();
  system().count_delivered();
  return true;
}

void ActorCell::take_urgent(Envelope message) {
  if (message->type_id == message_type<RunStep>.id) {
    take_run_step(*this, std::move(message));
  } else if (type().state != nullptr) {
    parts_->state->work().add_urgent(std::move(message));
  } else if (const auto urgent = value_in<UrgentDelivery>(*message);
             !urgent.ok() || !ask_for_job(urgent->delivery, *message)) {
    system().count_sent();
    system().dead_letter(std::move(message),
                         {AskError::Kind::not_run, base::Outcome::refused, receiver_lacks_state});
  }
}

base::Result<void> ActorCell::tell_replied(const AnyRef& from, const StoredDelivery& delivery,
                                           base::ByteView reply) {
  if (!delivery.wants_reply) {
    return {};
  }
  const auto handler = type().replied(delivery.type_id);
  const auto told = handler == nullptr
                        ? base::Error{base::Errc::not_found, "the class has no handler of Replied"}
                        : handler(*actor_, {from, delivery.body, reply, decode_context()});
  if (!told.ok()) {
    return base::Error{told.error().code,
                       "it was handled, but its reply cannot be read: " + told.error().context};
  }
  return {};
}

void ActorCell::state_loaded(base::Result<base::StateStore::State>& stored) {
  // Otherwise it was stopped before it began.
  if (state_ != State::failed || !parts_->state->load(stored)) {
    return;
  }
  if (parts_->state->needs_object(parts_->woken)) {
    create_actor();
    return;
  }
  state_ = State::running;
  parts_->state->begin_deliveries();
  watch_idle_time();
  after_user_code();
}

void ActorCell::wake_up() {
  in_turn([this] {
    if (is_dormant()) {
      create_actor();
    }
  })();
}

void ActorCell::state_saved() {
  if (state_ == State::stopping && !has_children()) {
    finish_stop();
  }
}

/// User code has run.
void ActorCell::settle_state() {
  if ((!has_object() && !is_dormant()) || crashed_) {
    return;
  }
  guarded([&] { parts_->state->note_changes(actor_); });
  if (!crashed_) {
    parts_->state->settle();
  }
}

}  // namespace troupe::actors
