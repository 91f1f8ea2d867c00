#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "actors/rules/after_exit.hpp"
#include "base/waiting_list.hpp"
#include "node/hosting/activator.hpp"
#include "node/hosting/claims.hpp"
#include "node/hosting/supervision.hpp"
#include "node/routing/name_directory.hpp"

namespace troupe::node {

/// The slots that this node holds, and their activations. An activation is the actor that runs
/// under a name here, from its start to its end. A name without "*" is a slot with one name.
///
/// Owned by the cluster thread. begin() starts every activation, on_exit() learns of every end, and
/// actors::after_exit() says what follows. A slot with one name differs in this: its record has the
/// actor's number, arguments and options; the actor starts as soon as the slot is granted; and the
/// slot is released when nothing is to follow, before the watchers are told.
class Catalog : private HostingParts {
 public:
  struct Activation {
    enum class State : std::uint8_t {
      running,
      stopping,
      pausing,      ///< no actor: a timer starts the next one, or a message before
      backing_off,  ///< no actor: its start has failed, and no message starts one
      locked,       ///< no actor: see lock()
    };
    State state : 8 = State::running;
    /// With a timer: the number of the only one that counts. With an actor that a message has
    /// started: when, in microseconds. Two fields would cost each name 16 bytes.
    std::uint64_t stamp : 56 = 0;
    base::ActorId actor{};
    const std::string* slot = nullptr;  ///< the key in slots()
  };
  struct Slot {
    enum class State : std::uint8_t {
      open,
      moving,    ///< it goes to another node, unless that is called off
      draining,  ///< the node will leave, but has not told the registry yet
      closing,
    };
    State state = State::open;
    std::uint64_t epoch = 0;
    std::string kind{};
    bool is_single = false;
    bool is_arriving = true;  ///< until open()
    bool is_orphan = false;   ///< its last holder has died, so nobody knows which names ran
    /// The keys in activations(), in order; a sleeping name has none. A set would cost each of
    /// them 40 bytes more.
    std::vector<std::reference_wrapper<const std::string>> names{};
    std::set<std::string> kept{};       ///< see registry::kept_names()
    std::set<std::string> resumed{};    ///< see registry::Record
    std::set<std::string> continued{};  ///< they ran on the last holder, and not yet here
    std::set<std::string> stopped{};    ///< by name, in a drain or move: not resumed
    /// Of Record::stopped, until their states say so. The slot is bound only after that.
    std::set<std::string> stopping{};
    std::string why_closed{};
    base::NodeId target{};     ///< while it moves for its load: the node that gets it
    bool is_failing = false;   ///< that move is for failed starts instead
    std::uint32_t actors = 0;  ///< how many of `names` have one
    // With one name.
    const actors::ActorType* own_type = nullptr;  ///< of an OwnActor
    base::ActorId last_actor{};                   ///< other nodes still send to it
  };

  /// How a named actor of this node has ended, for `troupe why`.
  struct PastEnd {
    control::NameRow where;  ///< as it was
    actors::ExitReason reason = actors::ExitReason::stopped;
    std::string text;  ///< for a person
    base::TimePoint at;
  };

  /// Decides when an actor of a pattern starts that a message, a due time or start() wants.
  class Gate {
   public:
    struct Wanted {
      bool is_started = false;
      bool is_stored = false;
      actors::KindId kind = actors::other_kind;
    };
    virtual ~Gate() = default;
    /// If it returns false, it calls activate() or activate_if_started() later, or frees the name.
    [[nodiscard]] virtual bool admit(const std::string& name, Wanted wanted) = 0;
    /// An actor has started that may sleep.
    virtual void on_awake(base::ActorId actor) = 0;
    /// See Evictor::has_room().
    [[nodiscard]] virtual bool has_much_room() const = 0;
  };

  /// `on_closed` is called after the end of each slot.
  Catalog(const HostingParts& parts, Activator& activator, Supervision& supervision,
          std::function<void()> on_closed)
      : HostingParts(parts),
        activator_(activator),
        supervision_(supervision),
        on_closed_(std::move(on_closed)) {}

  /// Without a gate, all actors start at once.
  void set_gate(Gate& gate) { gate_ = &gate; }
  [[nodiscard]] bool is_short_of_memory() const {
    return gate_ != nullptr && !gate_->has_much_room();
  }

  /// The function learns of each actor that falls asleep on a waiting list or the ExpiryList, by
  /// its due time.
  void set_on_listed(std::function<void(base::WallTime)> function) {
    on_listed_ = std::move(function);
  }

  struct FailedStart {
    std::string slot;
    std::string name;
    bool is_given_up = false;  ///< by its tree
    bool is_refused = false;   ///< by a Refusal
    bool has_state = false;    ///< see actors::ExitReport
  };
  /// The function learns of each activation in an open slot whose start has thrown, or whose actor
  /// could not be made. It must not call the Catalog at once.
  void set_on_failed_start(std::function<void(FailedStart)> function) {
    on_failed_start_ = std::move(function);
  }

  // The life of a slot.
  /// This node holds the slot from now on. Nothing starts in it before open().
  void receive(const registry::Record& record);
  void open(const registry::Record& record, const OwnActor* own = nullptr);
  /// The record of a slot is bound or free, on any node.
  void on_settled(const registry::Record& record);
  /// Gives the slot away when its actors have ended, each as soon as it loses nothing by that.
  /// For `target`, see registry::Cluster::give_away().
  void begin_move(const std::string& slot, base::NodeId target = {}, bool is_failing = false);
  void cancel_move(const std::string& slot);
  /// Ends the actors, and then the slot. During a drain, ActorDrain ends the actors.
  void close(const registry::StopHere& command);
  /// Frees a slot with one name, unless its actor runs.
  void release_if_unused(const std::string& name);
  /// From now on messages start no actor, except in slots of the kinds that `stays_open`.
  /// A slot that `is_held_back` stays open until close().
  void begin_drain(std::function<bool(const std::string& kind)> stays_open,
                   const std::function<bool(const std::string& slot)>& is_held_back = nullptr);
  /// Other nodes have all slots now.
  void reset();
  /// Lets all ended actors tell their watchers, although their names are not free yet.
  void proceed_all();

  // The life of an activation.
  /// Starts the actor, if this node holds its slot and nothing forbids it.
  void activate(const std::string& name);
  void activate_if_started(const std::string& name);
  /// The same as activate(), in a slot that drains. `prepare` runs before any message can reach the
  /// actor.
  void activate_in_drain(const std::string& name,
                         const std::function<void(base::ActorId)>& prepare);
  /// For stop(name). Returns false if the name has no activation.
  bool stop(const std::string& name);
  /// Whether a message has started the name's present actor, at this time or later.
  [[nodiscard]] bool is_woken_since(const std::string& name, base::TimePoint time) const;
  /// Whether the slot is here, so that stop() also keeps its names from starting by themselves.
  [[nodiscard]] bool can_stop_in(const std::string& slot) const;
  /// Whether this node hosts the kind with SpawnOptions::fails_over.
  [[nodiscard]] bool fails_over(const std::string& kind) const;
  /// Ends the actor. Its messages wait for the next one. In a drain it does nothing while later
  /// names of its tree have to end first; see Supervision::may_end().
  void hand_over(const std::string& name);
  /// Calls `work` once the name, in an open slot of this node, has no actor. None starts before
  /// `unlock` is called. Returns false, and calls nothing, if an actor runs on, or the name is
  /// locked.
  using LockedWork = std::function<void(const std::function<void()>& unlock)>;
  bool lock(const std::string& name, const LockedWork& work);

  [[nodiscard]] const Slot* find_slot(const std::string& slot) const;
  [[nodiscard]] const std::map<std::string, Slot>& slots() const { return slots_; }
  [[nodiscard]] const std::map<std::string, Activation>& activations() const {
    return activations_;
  }
  /// How often an activation has begun to back off.
  [[nodiscard]] std::uint64_t backoffs() const { return backoffs_; }
  /// 0 unless this node holds the slot and may start actors in it.
  [[nodiscard]] std::uint64_t epoch_of(const std::string& slot) const;
  [[nodiscard]] base::ActorId actor_of(const std::string& name) const;
  /// The same, but 0 for an actor that is stopping.
  [[nodiscard]] base::ActorId running_actor_of(const std::string& name) const;
  [[nodiscard]] std::map<std::string, base::ActorId> actors_in(const std::string& slot) const;
  /// The running actor of a name, unless it has to run also without messages.
  [[nodiscard]] base::ActorId actor_that_may_sleep(const std::string& name) const;
  /// Whether an actor runs of a kind that has to pass the Gate.
  [[nodiscard]] bool has_gated_actors() const;
  [[nodiscard]] std::size_t singles() const { return singles_; }
  /// Null if it is not among the latest ones. Valid until the next actor ends.
  [[nodiscard]] const PastEnd* last_end_of(const std::string& name) const;
  /// The names that should start at once after a drain, but did not fit into their slot's record.
  [[nodiscard]] const std::vector<std::string>& not_resumed() const { return not_resumed_; }

 private:
  using End = actors::ActivationEnd;
  struct Start {
    const OwnActor* own = nullptr;
    std::function<void(base::ActorId)> prepare{};
    bool is_on_demand = false;  ///< for a message, or because its state is due
  };
  /// See Router::moved_kept.
  struct Ended {
    base::TimePoint kept_until;
    base::ActorId actor;
    std::string recorded_as;  ///< the name for which the table still had this actor, or empty
  };
  struct FailedStarts {
    std::uint32_t count = 0;
    base::TimePoint last{};
  };

  void activate_in(const std::string& slot, const std::string& name, const OwnActor* own = nullptr,
                   bool is_on_demand = false);
  [[nodiscard]] static bool is_gated(const Slot& slot);
  /// Whether actors of the kind need a store that cannot be opened now.
  [[nodiscard]] bool lacks_store(const std::string& kind) const {
    return kinds_.is_stored(kind) && !states_().ok();
  }
  [[nodiscard]] bool passes_gate(const std::string& slot, const std::string& name,
                                 bool is_on_demand);
  void begin(const std::string& slot, const std::string& name, const Start& start);
  void stop_actor(const std::string& name);
  void clear_awake_mark(const std::string& slot, const std::string& name);
  void on_spawn_failed(const std::string& slot, const std::string& name, const base::Error& error);
  void on_exit(const std::string& name, const actors::ExitReport& exit,
               const std::function<void()>& proceed);
  void after_end(const std::string& slot, const std::string& name, const actors::ExitReport& exit,
                 bool was_ordered);
  void follow_table(const std::string& slot, const std::string& name, End end,
                    const std::string& why);
  void pause(const std::string& slot, const std::string& name, const End& end, base::Duration time);
  void await_message(const std::string& slot, const std::string& name);
  void wait_in(const std::string& slot, const std::string& name, Activation::State state,
               base::Duration time, std::function<void()> then);
  void run_locked(const std::string& slot, const std::string& name, const LockedWork& work);
  void set(const std::string& slot, const std::string& name, Activation activation);
  void remove(const std::string& name);
  void shut(Slot& slot, Slot::State state);
  void finish_if_empty(const std::string& slot);
  [[nodiscard]] Slot& slot_at(const std::string& slot);
  Slot take(const std::string& slot);
  void forget_later(base::ActorId actor, const std::string& single = {});
  void forget_old_actors();
  void proceed(const std::string& name, base::ActorId only = {});
  [[nodiscard]] End::Origin origin_of(const Slot& slot, const std::string& name) const;
  [[nodiscard]] std::uint32_t count_failed_starts(const std::string& name, bool has_failed);

  Activator& activator_;
  Supervision& supervision_;
  const std::function<void()> on_closed_;
  Gate* gate_ = nullptr;
  std::function<void(base::WallTime)> on_listed_;
  std::function<void(FailedStart)> on_failed_start_;
  const Activator::OnExit on_exit_ = std::bind_front(&Catalog::on_exit, this);
  std::function<bool(const std::string&)> stays_open_;  ///< empty unless the node drains
  std::map<std::string, Slot> slots_;
  std::pair<const std::string, Slot>* last_slot_ = nullptr;  ///< that slot_at() has returned
  std::map<std::string, Activation> activations_;
  std::uint64_t backoffs_ = 0;
  std::map<std::string, FailedStarts> failed_starts_;
  std::map<std::string, LockedWork> wanted_locks_;  ///< for actors that are stopping
  /// Ended actors whose names are not free yet, with the functions that tell their watchers.
  std::multimap<std::string, std::pair<base::ActorId, std::function<void()>>> releasing_;
  std::deque<Ended> ended_;
  std::vector<std::string> not_resumed_;
  std::size_t singles_ = 0;
  std::uint64_t last_timer_ = 0;
  std::deque<PastEnd> past_ends_;  ///< the latest first
};

}  // namespace troupe::node
