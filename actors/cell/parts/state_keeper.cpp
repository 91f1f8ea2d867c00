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
/// The calendar may jump, and timers do not follow it.
constexpr base::Duration alarm_delay_max = std::chrono::minutes{1};

template <class Part, class... Args>
Part& made(std::unique_ptr<Part>& part, Args&... args) {
  if (!part) {
    part = std::make_unique<Part>(args...);
  }
  return *part;
}

AskError ended_because(const std::string& why) {
  return {AskError::Kind::may_have_run, base::Outcome::stopped, why};
}

void turn_away(Envelope request, base::Outcome outcome, const char* why) {
  ReplyRight{request->reply(), request->by_name, request->deadline}.fail(
      {AskError::Kind::not_run, outcome, why});
}

}  // namespace

StateKeeper::StateKeeper(ActorCell& cell, const StateFields& fields, base::StateStore* store,
                         std::uint64_t epoch)
    : cell_(cell), state_(store, epoch), values_(fields, cell.decode_context()) {}

bool StateKeeper::is_empty() const {
  return cell_.type().state->count == 0 && !once_ && job_count() == 0 &&
         (!reminders_ || reminders_->size() == 0);
}

bool StateKeeper::has_open_request() const {
  return (once_ && once_->has_open()) || (reminders_ && reminders_->has_open());
}

bool StateKeeper::is_at_work() const {
  return has_open_request() || (deliveries_ && !deliveries_->is_empty()) ||
         (orders_ && !orders_->is_empty()) || backlog_.size() > 0;
}

bool StateKeeper::is_full() const {
  const bool is_outbox_full = (deliveries_ && deliveries_->is_full()) || job_count() >= Jobs::jobs_max;
  return state_.is_full() || state_.stored_version() < awaited_version_ ||
         (is_outbox_full && urgent_.empty());
}

// What is due.

bool StateKeeper::has_outgoing() const {
  return (deliveries_ && deliveries_->size() > 0) || job_count() > 0 ||
         (orders_ && !orders_->is_empty());
}

/// Whether the store could forget the name.
bool StateKeeper::is_blank() const {
  return values_.bytes().empty() && !has_outgoing() && (!once_ || once_->is_empty()) &&
         (!attempts_ || attempts_->is_empty());
}

base::WallTime StateKeeper::sweep_time() const {
  return once_ ? sweeper_.due(*once_) : never_due;
}

base::WallTime StateKeeper::due() const {
  if (has_outgoing()) {
    return base::StateStore::due_at_once;
  }
  if (is_erased() && is_blank()) {
    return is_gone_ ? never_due : overdue;
  }
  return std::max(overdue, std::min(sweep_time(), reminders_ ? reminders_->due() : never_due));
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

/// Offers jobs, and sets the timer of reminders and the sweeper.
void StateKeeper::plan_work() {
  if (deliveries_) {
    deliveries_->report_size();
  }
  if (has_finished_ || has_erased_ || state_.is_lost) {
    return;
  }
  if (jobs_ && !state_.is_full() && !deliveries().is_full()) {
    jobs_->go_on();
  }
  const base::WallTime next = std::min(sweeper_.is_sweeping() ? never_due : sweep_time(),
                                       reminders_ ? reminders_->next_time() : never_due);
  if (next >= alarm_at_) {
    return;
  }
  SystemCore& system = cell_.system();
  const base::WallTime now = system.clock().wall_now();
  alarm_at_ = next;
  (void)system.timers().cancel(alarm_);
  alarm_ = system.timers().add(system.clock().now() + std::clamp(next - now, {}, alarm_delay_max),
                               cell_.in_turn([this] { on_alarm(); }));
}

void StateKeeper::on_alarm() {
  if (has_finished_) {
    return;
  }
  const base::WallTime now = cell_.system().clock().wall_now();
  alarm_at_ = never_due;
  if (reminders_) {
    reminders_->note_time(now);
  }
  if (!sweeper_.is_sweeping() && sweep_time() <= now) {
    sweeper_.begin();
  }
  plan_work();
}

void StateKeeper::finish() {
  if (!std::exchange(has_finished_, true) && is_loaded() && !state_.is_lost) {
    if (attempts_) {
      attempts_->take_back_unused();
    }
    const bool was_woken = cell_.parts().woken == SpawnOptions::Woken::yes;
    is_gone_ = (rests_ || has_erased_ || was_woken) && is_blank();
    if (is_gone_ || (rests_ && due() != saved_due_) || (attempts_ && attempts_->has_noted())) {
      state_.add_version();
      save();
    }
  }
  sweeper_.stop();
  (void)cell_.system().timers().cancel(std::exchange(alarm_, 0));
  backlog_.hurry();
}

// Loading and saving.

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
  base::Bytes fields = stored->fields;
  const base::Bytes reminder = take_field(fields, ReminderEntry::field);
  auto read = load_entries(stored->entries);
  if (read.ok() && !reminder.empty()) {
    read = reminders().load(reminder, true);
  }
  if (!read.ok()) {
    lose(read.error());
    return false;
  }
  state_.load(stored->version);
  values_.load(std::move(fields));
  saved_due_ = stored->due;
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
    } else if (key.starts_with(ReminderEntry::prefix)) {
      read = reminders().load(entry);
    } else if (key.starts_with(Attempts::prefix)) {
      read = attempts().load(entry);
    } else if (!MapEntries::field_of(key).empty()) {
      values_.load_entry(key, entry);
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
  is_unchanged_ = false;
  values_.set_mark(false);
  values_.restore(actor);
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
  if (refusal_) {
    undo_refused_delivery(*actor);
  }
  if (state_.is_lost) {
    return;
  }
  const std::size_t bytes_before = values_.bytes().size();
  const bool has_answered = once_ && once_->check_noted();
  has_changed_ = note_fields(actor);
  const bool has_reminded = reminders_ && reminders_->has_noted();
  const bool has_entries = has_answered || has_reminded || (deliveries_ && deliveries_->has_noted()) ||
                           (jobs_ && jobs_->has_noted()) || (orders_ && orders_->has_noted()) ||
                           (attempts_ && attempts_->has_noted());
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
  if (once_) {
    entries.merge(once_->keep_noted());
  }
  if (attempts_) {
    entries.merge(attempts_->keep_noted(once()));
  }
  if (jobs_) {
    entries.merge(jobs_->keep_noted());
  }
  if (reminders_) {
    entries.merge(reminders_->keep_noted());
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
  saved_due_ = due_to_save();
  base::Bytes fields = reminders_ && !reminders_->field().empty()
                           ? with_field(values_.bytes(), {ReminderEntry::field, reminders_->field()})
                           : values_.bytes();
  state_.store->save(
      cell_.parts().label, state_.epoch,
      {version, std::move(fields), std::move(entries), saved_due_, is_gone_},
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
  values_.roll_back(actor);
  is_unchanged_ = false;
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
  wants_erasure_ = false;
  if (jobs_) {
    jobs_->drop_noted();
  }
  if (reminders_) {
    reminders_->drop_noted();
  }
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
      cell_.system().dead_letter(output.to ? receiver_behind(*output.to.sink()) : "",
                                 std::move(output.message), error);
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
  return made(once_, cell_.system().clock());
}

void StateKeeper::take_answer(Envelope answer) {
  // Another handler that refuses it later, by its ReplyTo, keeps its own changes.
  if (answer->kind == BlockKind::failure && is_answer(answer) && cell_.has_object() && !refusal_ &&
      cell_.request_in_hand().request == answer->target && is_stored_work(answer->target)) {
    refusal_ = std::move(answer);
  } else {
    pass_answer_on(std::move(answer));
  }
}

bool StateKeeper::is_stored_work(base::ActorId request) const {
  return (reminders_ && reminders_->is_open(request)) || (once_ && once_->is_delivered(request));
}

void StateKeeper::pass_answer_on(Envelope answer) {
  if (reminders_ && reminders_->is_open(answer->target)) {
    reminders_->take_answer(answer);
    return;
  }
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
  return made(deliveries_, *this);
}

void StateKeeper::begin_deliveries() {
  if (deliveries_) {
    deliveries_->begin();
  }
  if (jobs_) {
    jobs_->begin();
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
  auto urgent = value_in<UrgentDelivery>(*message);
  if (!urgent.ok()) {
    turn_away(std::move(message), base::Outcome::undecodable, "the delivery cannot be read");
  } else if (!deliveries().yields_to(urgent->outbox)) {
    turn_away(std::move(message), base::Outcome::mailbox_full, "the receiver's outbox is full");
  } else {
    Envelope plain = request_of(std::move(urgent->delivery), message->sender);
    plain->target = message->target;
    ReplyRight{message->take_reply(), message->by_name, message->deadline}.move_into(*plain);
    urgent_.push_back(std::move(plain));
  }
}

void StateKeeper::handle_when_stored(Envelope delivery) {
  awaited_version_ = state_.version() + 1;
  urgent_.push_front(std::move(delivery));
  skip_comparison();
}

Envelope StateKeeper::take_urgent() {
  Envelope first = std::move(urgent_.front());
  urgent_.pop_front();
  return first;
}

NameOrders& StateKeeper::orders() {
  return made(orders_, *this);
}

Attempts& StateKeeper::attempts() {
  return made(attempts_);
}

Jobs& StateKeeper::jobs() {
  return made(jobs_, *this);
}

Reminders& StateKeeper::reminders() {
  return made(reminders_, cell_);
}

}  // namespace troupe::actors
