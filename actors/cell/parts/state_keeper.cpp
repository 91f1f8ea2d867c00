#include "actors/cell/parts/state_keeper.hpp"

#include <optional>
#include <utility>

#include "actors/cell/cell_parts.hpp"
#include "actors/cell/system_core.hpp"
#include "base/log.hpp"

namespace troupe::actors {

namespace {

/// A larger state is worth a warning: all of it is compared after each message.
constexpr std::size_t large_state_bytes = std::size_t{64} << 10U;

AskError ended_because(const std::string& why) {
  return {AskError::Kind::may_have_run, base::Outcome::stopped, why};
}

void turn_away(Envelope request, base::Outcome outcome, const char* why) {
  ReplyRight{request->reply(), request->by_name, request->deadline}.fail(
      {AskError::Kind::not_run, outcome, why});
}

}  // namespace

bool StateKeeper::is_empty() const {
  return cell_.type().state->count == 0 && !once_;
}

bool StateKeeper::is_at_work() const {
  return (once_ && once_->has_open()) || (deliveries_ && !deliveries_->is_empty()) ||
         (orders_ && !orders_->is_empty()) || backlog_.size() > 0;
}

base::WallTime StateKeeper::due() const {
  const bool has_work = (deliveries_ && deliveries_->size() > 0) || (orders_ && !orders_->is_empty());
  return has_work ? base::StateStore::due_at_once : base::StateStore::never_due;
}

bool StateKeeper::is_stored() const {
  return state_.is_stored() && backlog_.size() == 0 &&
         (state_.is_lost || !orders_ || !orders_->is_awaited());
}

void StateKeeper::ask() {
  state_.store->open(
      cell_.parts().label, state_.epoch, [&cell = cell_, owner = cell_.id()](const auto& stored) {
        cell.push_control(control_envelope(Control::stored, owner,
                                           Call{[&cell, stored] { cell.state_loaded(stored); }}));
      });
}

bool StateKeeper::load(const base::Result<base::StateStore::State>& stored) {
  if (!stored.ok()) {
    is_outdated_ = stored.error().code == base::Errc::refused;
    lose(stored.error());
    return false;
  }
  if (const auto read = load_entries(stored->entries); !read.ok()) {
    lose(read.error());
    return false;
  }
  state_.load(stored.value());
  let_output_out();  // the stored orders
  return true;
}

/// Entries of a later release stay in the store.
base::Result<void> StateKeeper::load_entries(const base::StateStore::Entries& entries) {
  std::vector<const base::Bytes*> outbox;
  for (const auto& [key, entry] : entries) {
    base::Result<void> read;
    if (entry.empty()) {
      continue;
    }
    if (Deliveries::has_entry(key)) {
      outbox.push_back(&entry);
    } else if (NameOrders::has_entry(key)) {
      read = orders().load(entry);
    } else if (OnceRequests::has_entry(key)) {
      read = once().load(key, entry);
    }
    if (!read.ok()) {
      return read;
    }
  }
  return outbox.empty() ? base::Result<void>{} : deliveries().load(outbox);
}

void StateKeeper::restore(Actor& actor) {
  state_.restore(actor, cell_.decode_context());
}

base::Outcome StateKeeper::send_when_stored(const AnyRef& to, Envelope&& message) {
  // Replies are bounded by the messages that the actor takes.
  if (message->kind == BlockKind::message) {
    if (state_.is_full() || (backlog_.is_full() && backlog_.waits_for(to))) {
      return base::Outcome::mailbox_full;
    }
    if (const base::Outcome known = to.sink()->prospect(to.id()); known != base::Outcome::accepted) {
      return known;
    }
  }
  state_.put({to, std::move(message)});
  return base::Outcome::accepted;
}

void StateKeeper::call_when_stored(std::function<void()> function, const AnyRef& behind) {
  state_.put({behind, control_envelope(Control::call, {}, Call{std::move(function)})});
}

void StateKeeper::note_waiting_delivery() {
  before_delivery_ = std::make_unique<base::Bytes>(state_.bytes());
  is_coroutine_step_ = true;
}

void StateKeeper::note_changes(Actor& actor) {
  if (refusal_) {
    undo_refused_delivery(actor);
  }
  if (state_.is_lost) {
    return;
  }
  const std::size_t bytes_before = state_.bytes().size();
  const bool has_answered = once_ && once_->check_noted();
  const bool has_entries = has_answered || (deliveries_ && deliveries_->has_noted()) ||
                           (orders_ && orders_->has_noted());
  has_changed_ = state_.note_changes(actor);
  // A stored delivery or answer of the coroutine, or another handler's change, cannot be undone.
  if ((std::exchange(is_coroutine_step_, false) ? has_entries : has_changed_) ||
      cell_.parts().tasks.empty()) {
    before_delivery_.reset();
  }
  if (has_entries && !has_changed_) {
    state_.add_version();
    has_changed_ = true;
  }
  if (bytes_before <= large_state_bytes && state_.bytes().size() > large_state_bytes) {
    base::log(base::LogLevel::warn, "actors",
              "'{}' remembers {} bytes, and compares all of them after each message", cell_.label(),
              state_.bytes().size());
  }
}

void StateKeeper::settle() {
  if (state_.is_lost) {
    drop_output("its state has another holder");
    return;
  }
  if (std::exchange(has_changed_, false)) {
    save();
  }
  state_.settle();
  let_output_out();
}

void StateKeeper::save() {
  const std::uint64_t version = state_.version();
  base::StateStore::Entries entries;
  if (once_) {
    entries = once_->keep_noted();
  }
  if (deliveries_) {
    entries.merge(deliveries_->keep_noted());
  }
  if (orders_) {
    entries.merge(orders_->keep_noted(version));
  }
  if (state_.store == nullptr) {
    state_.note_stored(version);
    return;
  }
  state_.store->save(
      cell_.parts().label, state_.epoch, {version, state_.bytes(), std::move(entries), due()},
      [this, &cell = cell_, owner = cell_.id(), version](const base::Result<void>& result) {
        cell.push_control(control_envelope(
            Control::stored, owner, Call{[this, version, result] { saved(version, result); }}));
      });
}

void StateKeeper::saved(std::uint64_t version, const base::Result<void>& saved) {
  ActorCell& cell = cell_;
  if (saved.ok()) {
    state_.note_stored(version);
    let_output_out();
  } else {
    lose(saved.error());  // which may destroy this object
  }
  cell.state_saved();
}

void StateKeeper::save_entries() {
  if (!state_.is_lost) {
    state_.add_version();
    save();
    go_on();
  }
}

void StateKeeper::go_on() {
  let_output_out();
  cell_.state_saved();
}

void StateKeeper::let_output_out() {
  if (orders_ && !state_.is_lost) {
    orders_->on_stored(state_.stored_version());
  }
  while (!orders_ || !orders_->holds_back(state_.next_output_version())) {
    std::optional<ActorState::Output> output = state_.take_stored();
    if (!output) {
      return;
    }
    const BlockKind kind = output->message->kind;
    if (kind == BlockKind::message || kind == BlockKind::control) {
      backlog_.send(output->to, std::move(output->message));
    } else {  // refused: nobody waits for it
      ActorCell::call_outside([&] { (void)output->to.deliver(std::move(output->message)); });
    }
  }
}

/// From now on the store's answers do not count: what they would confirm is gone.
void StateKeeper::drop_output(const std::string& why) {
  state_.is_lost = true;
  drop(state_.take_all(), ended_because(why));
  backlog_.drop(why);
}

/// The object lives on, with the last good values. So do coroutines that wait for the store.
void StateKeeper::undo_refused_delivery(Actor& actor) {
  state_.roll_back(actor, before_delivery_ ? *before_delivery_ : state_.bytes(),
                   cell_.decode_context());
  Envelope refusal = std::move(refusal_);
  std::vector<ActorState::Output> calls;
  for (ActorState::Output& output : state_.take_fresh()) {
    if (output.message->kind == BlockKind::control) {
      calls.push_back(std::move(output));
    } else {
      state_.put(std::move(output));
    }
  }
  undo("its handler has refused a message of deliver()");
  for (ActorState::Output& call : calls) {
    state_.put(std::move(call));
  }
  pass_answer_on(std::move(refusal));
}

void StateKeeper::undo(const std::string& why) {
  undo(ended_because(why));
}

void StateKeeper::undo(const AskError& error) {
  if (refusal_) {
    pass_answer_on(std::move(refusal_));  // so that its askers are told below
  }
  drop(state_.take_fresh(), error);
  if (orders_) {
    orders_->drop_noted();
  }
  if (once_) {
    once_->drop_noted();
  }
  if (deliveries_) {
    deliveries_->drop_noted();
  }
}

/// Tells the askers, and makes dead letters of the messages.
void StateKeeper::drop(std::vector<ActorState::Output> all, const AskError& error) {
  for (ActorState::Output& output : all) {
    if (output.message->kind == BlockKind::message) {
      cell_.system().count_sent();
      cell_.system().dead_letter(std::move(output.message), error);
    } else if (output.message->kind != BlockKind::control) {
      const ReplyAddress asker{output.to.sink(), output.to.id()};
      ReplyRight{asker, output.message->by_name, base::time_never}.fail(error);
    }
  }
}

/// The state has another holder now, or was erased. This actor ends, and tells nobody anything that
/// is not stored.
void StateKeeper::lose(const base::Error& error) {
  if (std::exchange(state_.is_lost, true)) {
    return;
  }
  const std::string why = "its state cannot be saved: " + error.context;
  base::log(base::LogLevel::warn, "actors", "'{}' ends: {}", cell_.label(), why);
  drop_output(why);
  cell_.begin_stop(ExitReason::killed, why);
}

OnceRequests& StateKeeper::once() {
  if (!once_) {
    once_ = std::make_unique<OnceRequests>(cell_.system().clock());
  }
  return *once_;
}

void StateKeeper::take_answer(Envelope answer) {
  // Another handler that refuses it later, by its ReplyTo, keeps its own changes.
  if (answer->kind == BlockKind::failure && is_answer(answer) && cell_.has_object() && !refusal_ &&
      cell_.request_in_hand().request == answer->target && once().is_delivered(answer->target)) {
    refusal_ = std::move(answer);
  } else {
    pass_answer_on(std::move(answer));
  }
}

void StateKeeper::pass_answer_on(Envelope answer) {
  std::optional<OnceRequests::Open> open = once().close(answer->target);
  if (!open) {
    return;
  }
  if (is_answer(answer) && cell_.has_object()) {
    once_->note(*open, *answer);
  } else if (is_answer(answer)) {  // it came while the actor has no object, and is not stored
    answer = failure_envelope(
        {AskError::Kind::may_have_run, base::Outcome::stopped, "the actor ended or restarted"});
  }
  for (ReplyRight& asker : open->askers) {
    Envelope copy = copy_message(*answer, Answerable::no);
    copy->kind = answer->kind;
    asker.send(std::move(copy));
  }
}

Deliveries& StateKeeper::deliveries() {
  if (!deliveries_) {
    deliveries_ = std::make_unique<Deliveries>(*this);
  }
  return *deliveries_;
}

void StateKeeper::begin_deliveries() {
  if (deliveries_) {
    deliveries_->begin();
  }
}

void StateKeeper::end_deliveries() {
  if (deliveries_) {
    deliveries_->end();
  }
  backlog_.drop("its sender ended while it waited for room");
  while (has_urgent()) {
    turn_away(take_urgent(), base::Outcome::stopped, "the actor has ended");
  }
}

void StateKeeper::add_urgent(Envelope message) {
  while (has_urgent() && urgent_.front()->deadline < cell_.system().clock().now()) {
    urgent_.pop_front();
  }
  base::Bytes body;
  encode_body(*message, body, false);
  auto urgent = base::from_wire<UrgentDelivery>(body);
  if (!urgent.ok()) {
    turn_away(std::move(message), base::Outcome::undecodable, "the delivery cannot be read");
  } else if (!deliveries().yields_to(urgent->outbox)) {
    turn_away(std::move(message), base::Outcome::mailbox_full, "the receiver's outbox is full");
  } else {
    Envelope plain = Envelope::of(BlockKind::message, message_type<StoredDelivery>,
                                  std::move(urgent->delivery), Answerable::yes);
    plain->target = message->target;
    plain->sender = message->sender;
    ReplyRight{message->take_reply(), message->by_name, message->deadline}.move_into(*plain);
    urgent_.push_back(std::move(plain));
  }
}

Envelope StateKeeper::take_urgent() {
  Envelope first = std::move(urgent_.front());
  urgent_.pop_front();
  return first;
}

NameOrders& StateKeeper::orders() {
  if (!orders_) {
    orders_ = std::make_unique<NameOrders>(*this);
  }
  return *orders_;
}

}  // namespace troupe::actors
