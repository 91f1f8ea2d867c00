#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/cell/parts/deliveries.hpp"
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
  /// Whether there is anything to keep.
  [[nodiscard]] bool is_empty() const;
  /// Whether a request with `once` is open, or a message of deliver() is on its way.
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

  /// Sends a message or a reply once the state after the running handler is stored. Returns
  /// mailbox_full if too many messages wait already.
  [[nodiscard]] base::Outcome send_when_stored(const AnyRef& to, Envelope&& message);
  /// The same for a function, which belongs to no actor then.
  void call_when_stored(std::function<void()> function);
  /// Whether so many messages wait for the store that the actor has to pause.
  [[nodiscard]] bool is_full() const { return state_.is_full(); }

  /// The running handler is constant, so note_changes() need not compare.
  void skip_comparison() { state_.skip_comparison(); }
  /// User code has run: notes what it has changed. Throws std::length_error if that is too much.
  void note_changes(const Actor& actor);
  /// Saves what was noted, and sends what need not wait for that.
  void settle();
  /// Nothing counts that the running handler has sent, answered or given to deliver().
  void undo(const std::string& why);
  /// Nothing leaves that waits for the store.
  void drop_output(const std::string& why) { drop(state_.take_all(), why); }
  [[nodiscard]] bool is_stored() const { return state_.is_stored(); }

  [[nodiscard]] OnceRequests& once();
  /// Remembers the answer to a request with `once`, and passes it on to all who have asked.
  void take_answer(Envelope answer);
  [[nodiscard]] Deliveries& deliveries();
  /// The actor has an object, maybe a new one.
  void begin_deliveries();
  /// The actor ends.
  void end_deliveries();

 private:
  void save();
  void saved(std::uint64_t version, const base::Result<void>& saved);
  void let_output_out();
  void drop(std::vector<ActorState::Output> all, const std::string& why);
  void lose(const base::Error& error);

  ActorCell& cell_;
  ActorState state_;
  bool has_changed_ = false;
  std::unique_ptr<OnceRequests> once_;
  std::unique_ptr<Deliveries> deliveries_;
};

}  // namespace troupe::actors
