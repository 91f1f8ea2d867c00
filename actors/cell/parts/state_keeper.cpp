#include "actors/cell/parts/state_keeper.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "actors/cell/cell_parts.hpp"
#include "actors/cell/observer.hpp"
#include "actors/cell/system_core.hpp"
#include "base/log.hpp"

namespace troupe::actors {

namespace {

/// A larger state is worth a warning: all of it is compared after each message.
constexpr std::size_t large_state_bytes = std::size_t{64} << 10U;

constexpr base::WallTime never_due = base::StateStore::never_due;
/// due_at_once itself says that messages or orders wait.
constexpr base::WallTime overdue = base::StateStore::due_at_once + base::Duration{1};
/// An actor does not fall asleep so shortly before it is due.
constexpr base::Duration due_shortly = std::chrono::seconds{1};
/// A stored due time that is so far ahead is not moved later while the actor is awake.
constexpr base::Duration due_far = std::chrono::seconds{20};

AskError ended_because(const std::string& why) {
  return {AskError::Kind::may_have_run, base::Outcome::stopped, why};
}

}  // namespace

StateKeeper::StateKeeper(ActorCell& cell, const StateFields& fields, base::StateStore* store)
    : cell_(cell), state_(store), values_(fields, cell.decode_context()) {}

StoredWork& StateKeeper::work() {
  if (!work_) {
    work_ = std::make_unique<StoredWork>(*this);
  }
  return *work_;
}

Backlog& StateKeeper::backlog() {
  if (!backlog_) {
    backlog_ = std::make_unique<Backlog>(cell_, [this] { go_on(); });
  }
  return *backlog_;
}

bool StateKeeper::is_empty() const {
  return cell_.type().state->count == 0 && (!work_ || work_->is_empty());
}

bool StateKeeper::has_open_request() const {
  return work_ && work_->has_open_request();
}

bool StateKeeper::is_at_work() const {
  return (work_ && work_->is_at_work()) || has_backlog();
}

bool StateKeeper::is_full() const {
  return state_.is_full() || (work_ && work_->holds_mailbox(state_.stored_version()));
}

// What is due.

/// Whether the store could forget the name.
bool StateKeeper::is_blank() const {
  return values_.bytes().empty() && (!work_ || work_->is_blank());
}

base::WallTime StateKeeper::due() const {
  if (has_outgoing()) {
    return base::StateStore::due_at_once;
  }
  if (is_erased() && is_blank()) {
    return is_gone_ ? never_due : overdue;
  }
  return work_ ? std::max(overdue, work_->due()) : never_due;
}

/// Waking too early does no harm. So renewing a reminder need not change the store's index.
base::WallTime StateKeeper::due_to_save() const {
  const base::WallTime exact = due();
  const bool may_stay = !has_finished_ && exact != never_due && saved_due_ < exact &&
                        saved_due_ > cell_.system().clock().wall_now() + due_far;
  return may_stay ? saved_due_ : exact;
}

bool StateKeeper::stays_awake() const {
  return !is_blank() && due() <= cell_.system().clock().wall_now() + due_shortly;
}

bool StateKeeper::needs_object(SpawnOptions::Woken woken) const {
  if (woken == SpawnOptions::Woken::no || is_erased()) {
    return woken == SpawnOptions::Woken::no;
  }
  return has_outgoing() || saved_due_ == base::StateStore::due_at_once ||
         (woken == SpawnOptions::Woken::maybe && saved_due_ > cell_.system().clock().wall_now());
}

void StateKeeper::plan_work() {
  if (work_) {
    work_->report_size();
  }
  if (work_ && !has_finished_ && !has_erased_ && !state_.is_lost) {
    work_->plan(!state_.is_full());
  }
}

void StateKeeper::finish() {
  const bool has_noted = !has_finished_ && work_ && work_->finish();
  if (!std::exchange(has_finished_, true) && is_loaded() && !state_.is_lost) {
    const bool was_woken = cell_.parts().woken == SpawnOptions::Woken::yes;
    is_gone_ = (rests_ || has_erased_ || was_woken) && is_blank();
    if (is_gone_ || (rests_ && due() != saved_due_) || has_noted) {
      state_.add_version();
      save();
    }
  }
  backlog().hurry();
}

// Loading and saving.

bool StateKeeper::is_stored() const {
  return state_.is_stored() && !has_backlog() &&
         (state_.is_lost || used_orders() == nullptr || !used_orders()->is_awaited());
}

void StateKeeper::ask() {
  state_.store->open(
      cell_.parts().label, cell_.epoch(), [&cell = cell_, owner = cell_.id()](auto found) {
        Call load{[&cell, stored = std::move(found)]() mutable { cell.state_loaded(stored); }};
        cell.push_control(control_envelope(Control::stored, owner, std::move(load)));
      });
}

bool StateKeeper::load(base::Result<base::StateStore::State>& stored) {
  if (!stored.ok()) {
    is_outdated_ = stored.error().code == base::Errc::refused;
    lose(stored.error());
    return false;
  }
  const base::Bytes reminder = take_field(stored->fields, ReminderEntry::field);
  for (const auto& [key, entry] : stored->entries) {
    if (!entry.empty() && !MapEntries::field_of(key).empty()) {
      values_.load_entry(key, entry);
    }
  }
  const bool has_entries = !stored->entries.empty() || !stored->packed.empty();
  auto read = has_entries ? work().load(stored.value()) : base::Result<void>{};
  if (read.ok() && !reminder.empty()) {
    read = reminders().load(reminder, true);
  }
  if (!read.ok()) {
    lose(read.error());
    return false;
  }
  state_.load(stored->version);
  values_.load(std::move(stored->fields));
  saved_due_ = stored->due;
  let_output_out();  // the stored orders
  return true;
}

void StateKeeper::restore(Actor& actor) {
  is_unchanged_ = false;
  values_.set_mark(false);
  values_.restore(actor);
}

base::Outcome StateKeeper::send_when_stored(const AnyRef& to, Envelope&& message) {
  // Replies are bounded by the messages that the actor takes.
  if (message->kind == BlockKind::message) {
    if (state_.is_full() || (backlog_ && backlog_->is_full() && backlog_->waits_for(to))) {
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
  values_.set_mark(true);
  is_coroutine_step_ = true;
}

/// Returns whether they have changed.
bool StateKeeper::note_fields(Actor* actor) {
  const bool is_waiting = !cell_.parts().tasks.empty();
  const bool is_unchanged = std::exchange(is_unchanged_, false);
  if (has_erased_ || (wants_erasure_ && (!is_waiting || cell_.type().is_reentrant))) {
    values_.erase();
    reminders().cancel_all();
    return !std::exchange(has_erased_, true);
  }
  return actor != nullptr && !is_unchanged && values_.note_changes(*actor, is_waiting);
}

void StateKeeper::note_changes(Actor* actor) {
  if (has_refusal()) {
    undo_refused_delivery(*actor);
  }
  if (state_.is_lost) {
    return;
  }
  const std::size_t bytes_before = values_.bytes().size();
  const bool has_noted = work_ && work_->check_noted();
  has_changed_ = note_fields(actor);
  const bool has_reminded = used_reminders() != nullptr && used_reminders()->has_noted();
  const bool has_entries = has_noted || has_reminded;
  // A stored delivery or answer of the coroutine, or another handler's change, cannot be undone.
  if ((std::exchange(is_coroutine_step_, false) ? has_entries : has_changed_) ||
      cell_.parts().tasks.empty()) {
    values_.set_mark(false);
  }
  if (has_entries && !has_changed_ && actor != nullptr && !has_erased_ &&
      (has_reminded || !is_erased())) {
    values_.adopt();
  }
  if (has_entries || has_changed_) {
    state_.add_version();
    has_changed_ = true;
  }
  if (bytes_before <= large_state_bytes && values_.bytes().size() > large_state_bytes) {
    base::log(base::LogLevel::warn, "actors",
              "'{}' remembers {} bytes, and compares all of them after each message", cell_.label(),
              values_.bytes().size());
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
  plan_work();
}

void StateKeeper::save() {
  const std::uint64_t version = state_.version();
  base::StateStore::Entries entries = values_.take_unsaved();
  if (work_) {
    entries.merge(work_->keep_noted(version));
  }
  if (state_.store == nullptr) {
    state_.note_stored(version);
    return;
  }
  saved_due_ = due_to_save();
  base::Bytes fields = used_reminders() != nullptr && !reminders().field().empty()
                           ? with_field(values_.bytes(), {ReminderEntry::field, reminders().field()})
                           : values_.bytes();
  base::StateStore::State state{version, std::move(fields), std::move(entries), saved_due_, is_gone_};
  if (work_ && state_.store->keeps_packed()) {
    work_->pack(state);
  }
  state_.store->save(
      cell_.parts().label, cell_.epoch(), std::move(state),
      [this, &cell = cell_, owner = cell_.id(), version](const base::Result<void>& result) {
        // The first one needs no memory of its own.
        Call go_on = result.ok() ? Call{[this, version] { saved(version, {}); }}
                                 : Call{[this, version, result] { saved(version, result); }};
        cell.push_control(control_envelope(Control::stored, owner, std::move(go_on)));
      });
}

void StateKeeper::saved(std::uint64_t version, const base::Result<void>& saved) {
  ActorCell& cell = cell_;
  if (saved.ok()) {
    state_.note_stored(version);
    let_output_out();
    plan_work();
  } else {
    lose(saved.error());  // which may destroy this object
  }
  cell.state_saved();
}

void StateKeeper::save_entries() {
  if (!state_.is_lost && !is_gone_) {
    state_.add_version();
    save();
    state_.settle();
    plan_work();
    go_on();
  }
}

void StateKeeper::go_on() {
  let_output_out();
  cell_.state_saved();
}

void StateKeeper::let_output_out() {
  if (used_orders() != nullptr && !state_.is_lost) {
    orders().on_stored(state_.stored_version());
  }
  while (used_orders() == nullptr || !orders().holds_back(state_.next_output_version())) {
    std::optional<ActorState::Output> output = state_.take_stored();
    if (!output) {
      return;
    }
    const BlockKind kind = output->message->kind;
    if (kind == BlockKind::control && !has_backlog()) {
      ActorCell::call_outside(output->message->as<Call>().function);
    } else if (kind == BlockKind::message || kind == BlockKind::control) {
      backlog().send(output->to, std::move(output->message));
    } else {  // refused: nobody waits for it
      ActorCell::call_outside([&] { (void)output->to.deliver(std::move(output->message)); });
    }
  }
}

/// From now on the store's answers do not count: what they would confirm is gone.
void StateKeeper::drop_output(const std::string& why) {
  state_.is_lost = true;
  drop(state_.take_all(), ended_because(why));
  backlog().drop(why);
}

/// The object lives on, with the last good values. So do coroutines that wait for the store.
void StateKeeper::undo_refused_delivery(Actor& actor) {
  values_.roll_back(actor);
  is_unchanged_ = false;
  Envelope refusal = std::move(work_->refusal());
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
  if (has_refusal()) {
    pass_answer_on(std::move(work_->refusal()));  // so that its askers are told below
  }
  drop(state_.take_fresh(), error);
  wants_erasure_ = false;
  if (work_) {
    work_->drop_noted();
  }
}

/// Tells the askers, and makes dead letters of the messages.
void StateKeeper::drop(std::vector<ActorState::Output> all, const AskError& error) {
  for (ActorState::Output& output : all) {
    if (output.message->kind == BlockKind::message) {
      cell_.system().count_sent();
      cell_.system().dead_letter(output.to ? receiver_behind(*output.to.sink()) : "",
                                 std::move(output.message), error);
    } else if (output.message->kind != BlockKind::control) {
      const ReplyAddress asker{output.to.sink(), output.to.id()};
      ReplyRight{asker, output.message->by_name, base::time_never}.fail(error);
    }
  }
}

void StateKeeper::lose(const base::Error& error) {
  if (std::exchange(state_.is_lost, true)) {
    return;
  }
  const std::string why = "its state cannot be saved: " + error.context;
  base::log(base::LogLevel::warn, "actors", "'{}' ends: {}", cell_.label(), why);
  drop_output(why);
  cell_.begin_stop(ExitReason::killed, why);
}

void StateKeeper::take_answer(Envelope answer) {
  // Another handler that refuses it later, by its ReplyTo, keeps its own changes.
  if (answer->kind == BlockKind::failure && cell_.is_running() && cell_.has_object() && !has_refusal() &&
      cell_.request_in_hand().request == answer->target && is_stored_work(answer->target)) {
    work_->refusal() = std::move(answer);
  } else {
    pass_answer_on(std::move(answer));
  }
}

bool StateKeeper::is_stored_work(base::ActorId request) const {
  return work_ && work_->is_stored_work(request);
}

void StateKeeper::pass_answer_on(Envelope answer) {
  if (used_reminders() != nullptr && reminders().is_open(answer->target)) {
    reminders().take_answer(answer);
    return;
  }
  std::optional<OnceRequests::Open> open = once().close(answer->target);
  if (!open) {
    return;
  }
  if (is_answer(answer) && cell_.has_object()) {
    once().note(*open, *answer);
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

void StateKeeper::begin_deliveries() {
  if (work_) {
    work_->begin();
  }
}

void StateKeeper::end_deliveries() {
  if (work_) {
    work_->end();
  }
  backlog().drop("its sender ended while it waited for room");
}

void StateKeeper::handle_when_stored(Envelope delivery) {
  work().handle_next(std::move(delivery), state_.version() + 1);
  skip_comparison();
}

}  // namespace troupe::actors
