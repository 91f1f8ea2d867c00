#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/cell/parts/backlog.hpp"
#include "actors/cell/parts/stored_work.hpp"
#include "actors/spawn_options.hpp"
#include "actors/state/actor_state.hpp"
#include "actors/state/field_values.hpp"
#include "base/errors.hpp"
#include "base/outcome.hpp"
#include "base/state_store.hpp"

namespace troupe::actors {

/// Loads and saves the state of an actor with TROUPE_STATE, and holds back what the actor sends
/// until its state is stored.
///
/// Belongs to the actor's turn. Survives the actor's restarts. If the store refuses the state, the
/// actor ends.
class StateKeeper {
 public:
  /// Without a store, the state outlives the actor's restarts only.
  StateKeeper(ActorCell& cell, const StateFields& fields, base::StateStore* store);

  [[nodiscard]] ActorCell& cell() const { return cell_; }
  [[nodiscard]] base::StateStore* store() const { return state_.store; }
  [[nodiscard]] bool is_outdated() const { return is_outdated_; }
  /// Whether there is anything to keep.
  [[nodiscard]] bool is_empty() const;
  /// Whether a request with `once` is open, or a message or an order is on its way.
  [[nodiscard]] bool is_at_work() const;
  [[nodiscard]] bool has_open_request() const;
  /// Whether the actor may move, but would be woken at once if it slept.
  [[nodiscard]] bool stays_awake() const;
  /// After load(): whether the actor's own code has to run without a message.
  [[nodiscard]] bool needs_object(SpawnOptions::Woken woken) const;
  /// When the stored state has work that needs its actor; see base::StateStore::State::due.
  [[nodiscard]] base::WallTime due() const;

  [[nodiscard]] bool is_loaded() const { return state_.is_loaded(); }
  /// Asks the store for the state. ActorCell::state_loaded() follows.
  void ask();
  /// Takes the store's answer. Returns false if it is of no use; then the actor ends.
  [[nodiscard]] bool load(base::Result<base::StateStore::State>& stored);
  /// Gives the last good values to a new object. Throws std::runtime_error if a field does not fit.
  void restore(Actor& actor);

  /// Sends a message or a reply once the state after the running handler is stored. A message
  /// then waits for room. Returns mailbox_full if too many messages wait already, and other outcomes
  /// if they are known now.
  [[nodiscard]] base::Outcome send_when_stored(const AnyRef& to, Envelope&& message);
  /// The same for a function, which belongs to no actor then. It follows the messages to `behind`.
  void call_when_stored(std::function<void()> function, const AnyRef& behind = {});
  /// Whether so many messages wait for the store, or in the outbox, that the actor has to pause.
  [[nodiscard]] bool is_full() const;

  /// The running handler is constant, so note_changes() need not compare.
  void skip_comparison() { is_unchanged_ = true; }
  /// The handler of a delivery waits, and holds the mailbox. If it refuses in the end, the fields
  /// go back to their values before it, unless something else depends on its changes by then.
  void note_waiting_delivery();
  /// The running code is the coroutine that holds the mailbox.
  void note_resumed() { is_coroutine_step_ = true; }
  /// User code has run: notes what it has changed. Throws std::length_error if that is too much.
  /// `actor` is null while the cell is dormant.
  void note_changes(Actor* actor);
  /// Saves what was noted, and sends what need not wait for that.
  void settle();
  /// Nothing counts that the running handler has sent, answered or given to deliver().
  void undo(const std::string& why);
  void undo(const AskError& error);
  /// Nothing leaves that waits for the store or for room.
  void drop_output(const std::string& why);
  /// Whether all changes are stored, and all output has left.
  [[nodiscard]] bool is_stored() const;
  /// The actor is about to end because it is idle.
  void note_rest() { rests_ = true; }
  /// The actor ends, and has no object any more: makes its last save. See also Backlog::hurry().
  void finish();
  /// See Backlog::take_own().
  [[nodiscard]] std::vector<Envelope> take_own_messages() { return backlog().take_own(); }
  /// Between handlers: saves the entries that have changed.
  void save_entries();
  /// Between handlers: sends the output that may leave now. May destroy this object.
  void go_on();

  /// Offers jobs, and sets the timer of reminders and the sweeper.
  void plan_work();
  /// The state has another holder, or cannot be read. This actor ends, and tells nobody anything
  /// that is not stored. May destroy this object.
  void lose(const base::Error& error);

  [[nodiscard]] StoredWork& work();
  [[nodiscard]] OnceRequests& once() { return work().once(); }
  /// Remembers the answer to a request with `once`, and passes it on to all who have asked.
  void take_answer(Envelope answer);
  [[nodiscard]] Deliveries& deliveries() { return work().deliveries(); }
  /// The actor has an object, maybe a new one.
  void begin_deliveries();
  /// The actor ends.
  void end_deliveries();
  [[nodiscard]] bool has_urgent() const { return work_ && work_->has_urgent(); }

  /// The actor handles this delivery next, and nothing before the running handler's save is stored.
  void handle_when_stored(Envelope delivery);
  /// Whether an open request is a delivery or a reminder.
  [[nodiscard]] bool is_stored_work(base::ActorId request) const;

  [[nodiscard]] NameOrders& orders() { return work().orders(); }
  [[nodiscard]] Attempts& attempts() { return work().attempts(); }
  [[nodiscard]] Jobs& jobs() { return work().jobs(); }
  [[nodiscard]] std::size_t job_count() const { return work_ ? work_->job_count() : 0; }
  [[nodiscard]] Reminders& reminders() { return work().reminders(); }
  [[nodiscard]] bool has_ready_reminder() const {
    return used_reminders() != nullptr && used_reminders()->has_ready();
  }
  [[nodiscard]] bool is_outdated_reminder(base::ActorId request) const {
    return used_reminders() != nullptr && used_reminders()->is_outdated(request);
  }

  /// See Actor::erase_state().
  void want_erasure() { wants_erasure_ = true; }
  /// Whether the running handler wants that, although no fields are stored.
  [[nodiscard]] bool erases_nothing() const { return wants_erasure_ && values_.bytes().empty(); }
  /// Whether this actor has done it, and has to end.
  [[nodiscard]] bool has_erased() const { return has_erased_; }
  /// Whether only entries are left of the state, which keep the promises to other actors.
  [[nodiscard]] bool is_erased() const { return state_.version() > 0 && values_.bytes().empty(); }

 private:
  [[nodiscard]] Reminders* used_reminders() const { return work_ ? work_->used_reminders() : nullptr; }
  [[nodiscard]] NameOrders* used_orders() const { return work_ ? work_->used_orders() : nullptr; }
  [[nodiscard]] Backlog& backlog();
  [[nodiscard]] bool has_backlog() const { return backlog_ && backlog_->size() > 0; }
  [[nodiscard]] bool has_outgoing() const { return work_ && work_->has_outgoing(); }
  [[nodiscard]] bool has_refusal() const { return work_ && work_->refusal(); }
  [[nodiscard]] bool is_blank() const;
  [[nodiscard]] base::WallTime due_to_save() const;
  [[nodiscard]] bool note_fields(Actor* actor);
  void save();
  void saved(std::uint64_t version, const base::Result<void>& saved);
  void let_output_out();
  void pass_answer_on(Envelope answer);
  void undo_refused_delivery(Actor& actor);
  void drop(std::vector<ActorState::Output> all, const AskError& error);

  ActorCell& cell_;
  ActorState state_;
  FieldValues values_;
  bool has_changed_ = false;
  bool is_unchanged_ = false;
  bool wants_erasure_ = false;
  bool has_erased_ = false;
  bool has_finished_ = false;
  bool is_gone_ = false;
  bool is_coroutine_step_ = false;
  bool is_outdated_ : 1 = false;  // a ninth byte would cost each actor 16
  bool rests_ : 1 = false;
  base::WallTime saved_due_ = base::StateStore::never_due;
  std::unique_ptr<StoredWork> work_;
  std::unique_ptr<Backlog> backlog_;
};

}  // namespace troupe::actors
