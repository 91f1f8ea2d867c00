#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "actors/cell/parts/backlog.hpp"
#include "actors/cell/parts/deliveries.hpp"
#include "actors/cell/parts/name_orders.hpp"
#include "actors/cell/parts/once_requests.hpp"
#include "actors/state/actor_state.hpp"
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
  StateKeeper(ActorCell& cell, const StateFields& fields, base::StateStore* store,
              std::uint64_t epoch)
      : cell_(cell), state_(fields, store, epoch) {}

  [[nodiscard]] ActorCell& cell() const { return cell_; }
  [[nodiscard]] base::StateStore* store() const { return state_.store; }
  [[nodiscard]] bool is_outdated() const { return is_outdated_; }
  /// Whether there is anything to keep.
  [[nodiscard]] bool is_empty() const;
  /// Whether a request with `once` is open, or a message or an order is on its way.
  [[nodiscard]] bool is_at_work() const;
  /// When the stored state has work that needs its actor; see base::StateStore::State::due.
  [[nodiscard]] base::WallTime due() const;

  [[nodiscard]] bool is_loaded() const { return state_.is_loaded(); }
  /// Asks the store for the state. ActorCell::state_loaded() follows.
  void ask();
  /// Begins with the store's answer. Returns false if it is of no use; then the actor ends.
  [[nodiscard]] bool load(const base::Result<base::StateStore::State>& stored);
  /// Gives the last good values to a new object. Throws std::runtime_error if a field does not fit.
  void restore(Actor& actor);

  /// Sends a message or a reply once the state after the running handler is stored. A message
  /// then waits for room. Returns mailbox_full if too many messages wait already, and other outcomes
  /// if they are known now.
  [[nodiscard]] base::Outcome send_when_stored(const AnyRef& to, Envelope&& message);
  /// The same for a function, which belongs to no actor then. It follows the messages to `behind`.
  void call_when_stored(std::function<void()> function, const AnyRef& behind = {});
  /// Whether so many messages wait for the store, or in the outbox, that the actor has to pause.
  [[nodiscard]] bool is_full() const {
    return state_.is_full() || (deliveries_ && deliveries_->is_full() && urgent_.empty());
  }

  /// The running handler is constant, so note_changes() need not compare.
  void skip_comparison() { state_.skip_comparison(); }
  /// The handler of a delivery waits, and holds the mailbox. If it refuses in the end, the fields
  /// go back to their values before it, unless something else depends on its changes by then.
  void note_waiting_delivery();
  /// The running code is the coroutine that holds the mailbox.
  void note_resumed() { is_coroutine_step_ = true; }
  /// User code has run: notes what it has changed. Throws std::length_error if that is too much.
  void note_changes(Actor& actor);
  /// Saves what was noted, and sends what need not wait for that.
  void settle();
  /// Nothing counts that the running handler has sent, answered or given to deliver().
  void undo(const std::string& why);
  void undo(const AskError& error);
  /// Nothing leaves that waits for the store or for room.
  void drop_output(const std::string& why);
  /// Whether all changes are stored, and all output has left.
  [[nodiscard]] bool is_stored() const;
  /// The actor ends; see Backlog::hurry().
  void hurry() { backlog_.hurry(); }
  /// See Backlog::take_own().
  [[nodiscard]] std::vector<Envelope> take_own_messages() { return backlog_.take_own(); }
  /// Between handlers: saves the entries that have changed.
  void save_entries();
  /// Between handlers: sends the output that may leave now. May destroy this object.
  void go_on();

  [[nodiscard]] OnceRequests& once();
  /// Remembers the answer to a request with `once`, and passes it on to all who have asked.
  void take_answer(Envelope answer);
  [[nodiscard]] Deliveries& deliveries();
  /// The actor has an object, maybe a new one.
  void begin_deliveries();
  /// The actor ends.
  void end_deliveries();
  /// Queues an UrgentDelivery that has come, or tells its sender to wait.
  void add_urgent(Envelope message);
  [[nodiscard]] bool has_urgent() const { return !urgent_.empty(); }
  /// As a StoredDelivery.
  [[nodiscard]] Envelope take_urgent();

  [[nodiscard]] NameOrders& orders();

 private:
  [[nodiscard]] base::Result<void> load_entries(const base::StateStore::Entries& entries);
  void save();
  void saved(std::uint64_t version, const base::Result<void>& saved);
  void let_output_out();
  void pass_answer_on(Envelope answer);
  void undo_refused_delivery(Actor& actor);
  void drop(std::vector<ActorState::Output> all, const AskError& error);
  void lose(const base::Error& error);

  ActorCell& cell_;
  ActorState state_;
  bool has_changed_ = false;
  bool is_outdated_ = false;
  bool is_coroutine_step_ = false;
  std::unique_ptr<base::Bytes> before_delivery_;  ///< see note_waiting_delivery()
  std::unique_ptr<OnceRequests> once_;
  std::unique_ptr<Deliveries> deliveries_;
  std::unique_ptr<NameOrders> orders_;
  Backlog backlog_{cell_, [this] { go_on(); }};
  std::list<Envelope> urgent_;  ///< at most the windows of their senders
  /// The running handler has refused its delivery with this.
  Envelope refusal_;
};

}  // namespace troupe::actors
