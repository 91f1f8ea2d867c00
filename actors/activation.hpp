#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/actor.hpp"
#include "actors/message/block_function.hpp"
#include "actors/message/chain.hpp"
#include "actors/rules/exit_report.hpp"
#include "actors/rules/open_work.hpp"
#include "actors/rules/tie.hpp"
#include "actors/scheduler/timers.hpp"

namespace troupe::actors {

class Reservation;
class Runnable;
class StateKeeper;
class SystemCore;
struct Incident;
struct Lineage;
struct QueuePosition;

/// A handle to an actor that runs in this process, and all that a node may do with it.
///
/// Belongs to the actor's turn, except where a section says otherwise. ActorSystem::run_in_turn()
/// and call() lead there. It owns nothing, and stays valid as long as the system. After the actor's
/// end it may lead to a later actor.
class Activation {
 public:
  /// Of the actor, or else of the last one in its place.
  struct Identity {
    base::ActorId actor{};
    std::string_view type_name{};
    KindId kind = other_kind;
    bool has_state = false;  ///< its class has TROUPE_STATE
  };
  struct MailboxLoad {
    std::uint32_t messages = 0;
    std::uint32_t messages_max = 0;
    bool is_full = false;
  };
  /// The views are valid until the actor's code runs again.
  struct Status {
    std::string_view name{};  ///< or else its class
    bool is_alive = false;    ///< it runs, or will once it has its state or its next object
    bool has_object = false;
    bool is_dormant = false;  ///< it runs without an object; see SpawnOptions::woken
    bool has_own_thread = false;
    bool is_starting = false;       ///< it has a name in the cluster, and its first start goes on
    bool has_failed_start = false;  ///< its last object ended before its first message
    std::string_view crash_text{};  ///< until the restart
    /// The names below its own for which the start of its latest object has called start().
    std::span<const std::string> started_names{};
    bool may_start_more = false;
  };
  /// What the actor has taken from its mailbox and not finished. For operators.
  struct Backlog {
    std::size_t coroutines = 0;      ///< without loops that only wait for input
    std::string oldest_coroutine{};  ///< its message. Empty for a coroutine of on_start()
    std::size_t kept_replies = 0;
    std::size_t stashed = 0;  ///< the messages that wait for unstash_all()
    std::string oldest_stashed{};
    std::vector<base::ActorId> workers{};  ///< of a pool, which keeps its work there
    std::string hold{};                    ///< see StoredActor::describe_hold()
  };

  // For any thread. All but the static functions need a handle that is not empty.
  Activation() = default;
  explicit Activation(ActorCell* cell) : cell_(cell) {}
  explicit Activation(const Actor& actor) : cell_(&detail::cell_of(actor)) {}
  /// The actor whose turn this thread runs. Empty outside of a turn. Safe in a signal handler.
  [[nodiscard]] static Activation current();
  /// Empty unless the sink is that of an actor of this process, which may have ended.
  [[nodiscard]] static Activation behind(MessageSink* sink);
  /// Calls a user's function that belongs to no actor. Its exceptions are logged.
  static void call_outside(const std::function<void()>& function);

  explicit operator bool() const { return cell_ != nullptr; }
  bool operator==(const Activation&) const = default;
  /// 0 if the actor has ended.
  [[nodiscard]] base::ActorId id() const;
  [[nodiscard]] AnyRef ref() const;
  [[nodiscard]] SystemCore& system() const;
  /// What a scheduler knows of the actor.
  [[nodiscard]] Runnable& runnable() const;
  /// Safe in a signal handler.
  [[nodiscard]] Identity identity() const;
  /// Empty if that actor has ended, or has no name in the cluster.
  [[nodiscard]] std::string cluster_name(base::ActorId actor) const;
  [[nodiscard]] MailboxLoad mailbox() const;

  // For any thread: room in the mailbox for senders on other nodes; see Inbox::reserve().
  void reserve(const std::shared_ptr<Reservation>& reservation, std::uint32_t wanted) const;
  base::Outcome deliver_reserved(Envelope&& message, Reservation& reservation) const;
  [[nodiscard]] bool deliver_reserved(const MessageChain::Common& common,
                                      std::span<const base::ByteView> bodies,
                                      Reservation& reservation) const;
  void release(Reservation& reservation) const;

  // What the actor is and does.
  [[nodiscard]] Status status() const;
  [[nodiscard]] Backlog backlog() const;
  /// The name of its pool, or else Status::name.
  [[nodiscard]] std::string shown_name() const;
  /// Safe in a signal handler.
  [[nodiscard]] Lineage lineage() const;
  /// Null while it has none.
  [[nodiscard]] Actor* object() const;
  /// Null without TROUPE_STATE.
  [[nodiscard]] StateKeeper* state() const;
  /// For the exit hook.
  [[nodiscard]] ExitReport exit_report() const;
  /// Actor::self(). From then on the actor tells such references of its stop.
  [[nodiscard]] AnyRef lasting_ref() const;

  // Sleep.
  /// From now on the actor does not end because it is idle.
  void stay_awake() const;
  /// Lets the actor sleep before its time, if it may and has done no work after `idle_since`.
  /// Otherwise it returns when the actor was last needed.
  [[nodiscard]] std::optional<base::TimePoint> sleep_early(base::TimePoint idle_since) const;
  /// Empty unless it could sleep now, and a job of it waits for a worker.
  [[nodiscard]] std::optional<QueuePosition> position_in_queue() const;

  // Moves and drains.
  /// What the actor would lose if it moved to another node now.
  [[nodiscard]] Tie pin() const;
  /// Whether a message of deliver() waits for a receiver that does not take it.
  [[nodiscard]] bool has_stalled_delivery() const;
  /// The nodes that run its jobs. A worker that is a client outlives the nodes, and has none.
  [[nodiscard]] std::set<base::NodeId> job_nodes() const;
  /// From now on the actor begins only admitted messages. The others go to its successor. While an
  /// open handler or a child could use a message, the filter is asked about each one.
  using Filter = std::function<bool(const MessageBlock& message, bool owes_reply)>;
  void hold(Filter filter = {}) const;
  /// After hold(): admits the waiting messages that fit, each with the earlier ones of its sender.
  void admit(const std::function<bool(const MessageBlock&)>& is_admitted) const;
  [[nodiscard]] HeldMail held_mail() const;
  /// Whether a timer of its receiver has sent it, so that it ends with that actor.
  [[nodiscard]] static bool is_from_timer(const MessageBlock& message);
  /// Children count as busy until they have answered. Ask again to learn that.
  [[nodiscard]] OpenWork open_work(const DrainTerms& terms) const;
  /// Keeps the token until the actor has no work by these terms, or has ended. It replaces an
  /// earlier one with the same DrainTerms::is_for_open_handlers.
  void release_when_quiet(const DrainTerms& terms, std::shared_ptr<void> token) const;

  // Supervision by name.
  /// Somebody has called stop(name). The messages of its timers must not start the next actor.
  void note_stop_by_name() const;
  /// Its tree ends it: it hands its mail over as in a move, but its timers end. Its watchers learn
  /// of `restarting_parent`, which may be empty.
  void note_end_by_tree(std::string restarting_parent) const;
  /// Forgets the earlier failures.
  void set_restart_policy(const RestartPolicy& policy) const;
  /// Calls the function after each on_start(), also one that has thrown, and again at the end of a
  /// start that goes on in the handlers of handle_first().
  void on_start_step(std::function<void()> function) const;
  /// Whether it watches that actor, and has not heard of its end.
  [[nodiscard]] bool awaits_end_of(const AnyRef& actor) const;
  /// An actor whose name is below this one's has used up its restarts. Runs user code, and throws
  /// if the class has no handler for the notice.
  void child_given_up(const Terminated& notice) const;

  // For the runtime's own actors, which handle messages of types that they do not know.
  [[nodiscard]] const ActorType& type() const;
  [[nodiscard]] const void* decode_context() const;
  /// Empty unless the message in hand is a job.
  [[nodiscard]] JobContext job_context() const;
  /// For logs: the job for which user code runs now, also in a coroutine. Else null.
  [[nodiscard]] const detail::JobState* job_in_hand() const;
  /// The message of this request, which comes next, is that job.
  void begin_job(base::ActorId request, JobContext job) const;
  /// A number that no other run of a job has.
  [[nodiscard]] std::uint64_t new_run_number() const;
  /// These two answer the message in hand.
  void reply(Envelope value) const;
  void fail_request(AskError error) const;
  /// Passes on a message that this actor will not handle, as at its end.
  void pass_on(Envelope message) const;
  /// The actor handles no more messages until the result was called once, from any thread.
  [[nodiscard]] BlockFunction<void()> hold_messages() const;
  /// Calls the function in the actor's turn, if the actor runs then: also as its next object.
  Timers::Id call_later(base::Duration delay, std::function<void()> function) const;
  /// Adds an event about this actor.
  void note(Incident incident) const;
  /// Counts a failure of the handler in hand, for which the actor does not restart.
  void note_failure(std::uint32_t message_type, const std::string& text) const;

 private:
  ActorCell* cell_ = nullptr;
};

}  // namespace troupe::actors
