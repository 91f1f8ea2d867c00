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

void send(ActorState::Output output) {
  switch (output.message->kind) {
    case BlockKind::message: (void)output.to.pass_on(std::move(output.message)); return;
    case BlockKind::control: output.message->as<Call>().function(); return;
    default: (void)output.to.deliver(std::move(output.message));  // refused: nobody waits for it
  }
}

}  // namespace

bool StateKeeper::is_empty() const {
  return cell_.type().state->count == 0 && !once_;
}

bool StateKeeper::is_at_work() const {
  return (once_ && once_->has_open()) || (deliveries_ && !deliveries_->is_empty());
}

base::WallTime StateKeeper::due() const {
  return deliveries_ && deliveries_->size() > 0 ? base::StateStore::due_at_once
                                                : base::StateStore::never_due;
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
    lose(stored.error());
    return false;
  }
  for (const auto& [key, entry] : stored->entries) {
    const auto read = Deliveries::has_entry(key) ? deliveries().load(entry) : once().load(entry);
    if (!read.ok()) {
      lose(read.error());
      return false;
    }
  }
  state_.load(stored.value());
  return true;
}

void StateKeeper::restore(Actor& actor) {
  state_.restore(actor, cell_.decode_context());
}

base::Outcome StateKeeper::send_when_stored(const AnyRef& to, Envelope&& message) {
  // Replies are bounded by the messages that the actor takes.
  if (message->kind == BlockKind::message && state_.is_full()) {
    return base::Outcome::mailbox_full;
  }
  state_.put({to, std::move(message)});
  return base::Outcome::accepted;
}

void StateKeeper::call_when_stored(std::function<void()> function) {
  state_.put({{}, control_envelope(Control::call, {}, Call{std::move(function)})});
}

void StateKeeper::note_changes(const Actor& actor) {
  if (state_.is_lost) {
    return;
  }
  const std::size_t bytes_before = state_.bytes().size();
  const bool has_answered = once_ && once_->check_noted();
  const bool has_entries = has_answered || (deliveries_ && deliveries_->has_noted());
  has_changed_ = state_.note_changes(actor);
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

void StateKeeper::let_output_out() {
  while (std::optional<ActorState::Output> output = state_.take_stored()) {
    ActorCell::call_outside([&] { send(std::move(*output)); });
  }
}

void StateKeeper::undo(const std::string& why) {
  drop(state_.take_fresh(), why);
  if (once_) {
    once_->drop_noted();
  }
  if (deliveries_) {
    deliveries_->drop_noted();
  }
}

/// Tells the askers, and makes dead letters of the messages.
void StateKeeper::drop(std::vector<ActorState::Output> all, const std::string& why) {
  const AskError error{AskError::Kind::may_have_run, base::Outcome::stopped, why};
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
    once_ = std::make_unique<OnceRequests>();
  }
  return *once_;
}

void StateKeeper::take_answer(Envelope answer) {
  std::optional<OnceRequests::Open> open = once().close(answer->target);
  if (!open) {
    return;
  }
  if (is_answer(answer) && cell_.has_object()) {
    once_->note(std::move(open->key), *answer);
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
}

}  // namespace troupe::actors
