#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/activation.hpp"
#include "actors/actor.hpp"
#include "actors/cell/dispatch.hpp"
#include "actors/system/system_core.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

class BlockingCalls;
class OwnThreads;

struct ActorSystemOptions {
  /// The name of this process in references.
  base::NodeId node{"local", 0};
  std::uint64_t seed = 1;
  /// Whether SpawnOptions::own_thread and blocking() start threads. Off in a simulation.
  bool own_threads = true;
};

/// The actors of one process, without a network.
///
/// Thread-safe. The clock and the scheduler belong to the caller and must outlive the system; no
/// other system may use the scheduler. At most `actors_max` actors live at once.
///
/// To end all actors in order, call stop_all() first. The destructor then:
///
/// - stops the scheduler and waits for handlers that run, but for no function of blocking()
/// - ends the remaining actors without telling their watchers; queued requests end as not_run
/// - checks that the ledger adds up, if all actors had ended in order. If it does not, a release
///   build logs an error, and any other build aborts
///
/// References and asks may outlive the system. They must not be used while it is being destroyed.
class ActorSystem {
 public:
  static constexpr std::uint32_t actors_max = CellTable::cells_max;
  /// What the runtime keeps for each actor at least. Compiled handlers depend on its layout.
  static constexpr std::size_t actor_bytes = sizeof(ActorCell);

  ActorSystem(ActorSystemOptions options, const base::Clock& clock, Scheduler& scheduler);
  ~ActorSystem();
  ActorSystem(const ActorSystem&) = delete;
  ActorSystem& operator=(const ActorSystem&) = delete;

  /// Starts an actor without a parent; the system supervises it. `args` go to its constructor, and
  /// are copied for each restart.
  ///
  /// - limit_exceeded: there are `actors_max` actors, or no thread is left for own_thread.
  /// - closed: after stop_all().
  /// - invalid_argument: an option has an effect only with Node::host().
  ///
  /// An exception in the constructor or in on_start() is a failure of the actor, not of this call.
  template <class A, class... Args>
  base::Result<ActorRef<A>> spawn(SpawnOptions options, Args... args) {
    auto spawned = spawn_checked(actor_type<A>(), make_maker<A, Args...>(std::move(args)...),
                             std::move(options), nullptr);
    TROUPE_RETURN_IF_ERROR(spawned);
    return ActorRef<A>{spawned.value()};
  }
  /// The untyped form of spawn(). `parent` is the actor that runs now, or null.
  base::Result<AnyRef> spawn_checked(const ActorType& type, MakerPtr maker, SpawnOptions&& options,
                                     ActorCell* parent);
  /// The same for the runtime, which also starts hosted actors this way.
  base::Result<AnyRef> spawn_any(const ActorType& type, MakerPtr&& maker, SpawnOptions&& options,
                                 ActorCell* parent);
  base::Result<AnyRef> spawn_any(const ActorType& type, ActorFactory factory, SpawnOptions options,
                                 ActorCell* parent);

  /// Stops an actor of any node, and its children. It does not restart.
  void stop(const AnyRef& actor, ExitReason reason = ExitReason::stopped, std::string text = {}) {
    SystemCore::stop(actor, reason, std::move(text));
  }
  /// Stops an actor. The messages in its mailbox go to `successor`.
  void hand_over(const AnyRef& actor, const AnyRef& successor);
  /// The same as soon as the actor loses nothing by it; see ActorCell::tie(). Until then it works
  /// on. An empty successor takes the order back.
  void hand_over_when_free(const AnyRef& actor, const AnyRef& successor);
  /// Stops all actors: those without a parent one after another, the last one started first. An
  /// actor that takes longer than its stop_timeout is killed, so that it does not delay the others.
  ///
  /// Calls `done` once, when the last actor has ended or was killed. May be called several times;
  /// each callback is called.
  void stop_all(std::function<void()> done);

  /// Ends all actors at once, without telling their watchers. For an owner that is about to destroy
  /// the sinks to which the actors send. Stops the scheduler. May be called several times.
  void abandon();

  /// The sink of an actor or a request of this process, for messages from other nodes. Null if the
  /// number was never used.
  [[nodiscard]] MessageSink* sink_of(base::ActorId id) { return core_.sink_of(id); }
  /// The same as a reference, which is empty if the number was never used.
  [[nodiscard]] AnyRef ref_of(base::ActorId id) {
    MessageSink* const sink = sink_of(id);
    return sink == nullptr ? AnyRef{} : AnyRef{*sink, id};
  }
  /// Null if the actor has ended.
  [[nodiscard]] ActorCell* cell_of(base::ActorId id) {
    MessageSink* const sink = sink_of(id);
    ActorCell* const cell = sink == nullptr ? nullptr : sink->local_cell();
    return cell != nullptr && cell->id() == id ? cell : nullptr;
  }
  /// The actor that a scheduler knows by this address. Null if the address is not an actor of this
  /// system; the address may be invalid.
  [[nodiscard]] ActorCell* cell_of(const Runnable* runnable) const {
    return core_.cells().find(runnable);
  }
  /// The same two for a node, which gets an empty handle in place of null.
  [[nodiscard]] Activation activation_of(base::ActorId id) { return Activation{cell_of(id)}; }
  [[nodiscard]] Activation activation_of(const Runnable* runnable) const {
    return Activation{cell_of(runnable)};
  }
  /// 0 if the actor has ended, or its parent no longer waits for it.
  [[nodiscard]] base::ActorId parent_of(base::ActorId id);
  /// Calls `function` with each Activation in `count` of the system's places for actors. Returns
  /// false if no more places follow.
  template <class Function>
  bool visit_actors(std::uint32_t first, std::uint32_t count, Function&& function) const {
    const std::uint32_t end = std::min(first + count, core_.cells().size());
    for (std::uint32_t index = first; index < end; ++index) {
      if (ActorCell& cell = core_.cell(index); cell.id()) {
        function(Activation{&cell});
      }
    }
    return end < core_.cells().size();
  }
  /// Runs a function in an actor, between two messages and before those in its mailbox. An
  /// exception fails the actor. Returns false if the actor has ended or lives on another node. The
  /// function does not run if the actor ends first, or if it crashed and waits for its restart.
  bool call(const AnyRef& actor, std::function<void()> function);
  /// For the runtime: the same, also while the actor loads its state, restarts or stops. The
  /// function must not run user code.
  void run_in_turn(base::ActorId actor, std::function<void()> function);

  /// The name of this process in references. The object lives as long as the system.
  [[nodiscard]] const base::NodeId& node() const { return core_.node(); }
  /// Renames this process in references that are sent from now on. One thread at a time.
  void set_node(base::NodeId node) { core_.set_node(std::move(node)); }
  [[nodiscard]] const base::Clock& clock() const { return core_.clock(); }
  [[nodiscard]] Timers& timers() { return core_.timers(); }
  /// The scheduler of actors that have no other.
  [[nodiscard]] Scheduler& scheduler() { return core_.scheduler(); }
  /// The threads of actors with SpawnOptions::own_thread.
  [[nodiscard]] const OwnThreads& own_threads() const { return *own_threads_; }
  [[nodiscard]] OwnThreads& own_threads() { return *own_threads_; }
  [[nodiscard]] BlockingCalls& blocking_calls() const { return *blocking_calls_; }
  [[nodiscard]] PendingRequests& requests() { return core_.requests(); }
  [[nodiscard]] const PendingRequests& requests() const { return core_.requests(); }
  /// For sinks that carry messages to other nodes.
  [[nodiscard]] SystemCore& core() { return core_; }
  [[nodiscard]] const SystemCore& core() const { return core_; }

  /// Sets what turns references in messages into sinks. Null outside of a node. Must be set before
  /// the first message from another node, and outlive the system.
  void set_resolver(RefResolver* resolver) { core_.set_resolver(resolver); }
  /// Sets how actors find others by name. The same rules apply.
  void set_names(Names* names) { core_.set_names(names); }

  /// The counts of the system. Looks into each mailbox, and so takes longer with more actors.
  [[nodiscard]] LedgerSnapshot ledger() const;
  /// The same counts in constant time. `in_flight` is computed from the others, and so the ledger
  /// always adds up.
  [[nodiscard]] LedgerSnapshot quick_ledger() const { return core_.ledger().snapshot(); }
  /// The last Ledger::dead_letters_kept dead letters, the oldest first.
  [[nodiscard]] std::vector<DeadLetter> recent_dead_letters() const {
    return core_.ledger().recent_dead_letters();
  }
  [[nodiscard]] std::uint32_t actor_count() const { return core_.ledger().actor_count(); }

 private:
  [[nodiscard]] Scheduler* scheduler_for(SpawnOptions& options);
  void root_ended();

  const bool has_own_threads_;
  std::unique_ptr<OwnThreads> own_threads_;
  SystemCore core_;
  std::unique_ptr<BlockingCalls> blocking_calls_;
  std::atomic<bool> is_stopping_{false};
  base::Mutex mutex_;
  /// Set by stop_all(), not by abandon().
  bool has_ended_ TROUPE_GUARDED_BY(mutex_) = false;
  std::vector<std::function<void()>> stopped_ TROUPE_GUARDED_BY(mutex_);
};

template <class A, class... Args>
base::Result<ActorRef<A>> Actor::spawn(SpawnOptions options, Args... args) {
  auto spawned = system().spawn_checked(actor_type<A>(), make_maker<A, Args...>(std::move(args)...),
                                    std::move(options), &cell());
  TROUPE_RETURN_IF_ERROR(spawned);
  return ActorRef<A>{spawned.value()};
}

}  // namespace troupe::actors
