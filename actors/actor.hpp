#pragma once

#include <concepts>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/blocking.hpp"
#include "actors/calendar/cron_schedule.hpp"
#include "actors/coroutine/pause.hpp"
#include "actors/coroutine/task.hpp"
#include "actors/message/kind_table.hpp"
#include "actors/message/protocol.hpp"
#include "actors/names.hpp"
#include "actors/reply_right.hpp"
#include "actors/rules/exit_reason.hpp"
#include "actors/spawn_options.hpp"
#include "actors/state/delivery.hpp"
#include "actors/state/job_context.hpp"
#include "actors/state/replied.hpp"
#include "actors/state/state_fields.hpp"
#include "actors/system/control.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/random.hpp"

namespace troupe::actors {

class ActorSystem;
namespace detail {
[[nodiscard]] ActorCell& cell_of(const Actor& actor);
}  // namespace detail

/// Tells an actor that it has been idle; see set_receive_timeout().
struct ReceiveTimeout {};

struct ReceiveTimeoutOptions {
  /// The actor counts as idle although it handles the messages of its own after() and every().
  bool ignores_timers = false;
};

inline constexpr std::uint32_t stash_max_default = 1000;

/// The notice that an actor has ended. A watcher gets one for each watch:
/// `void on(const Terminated&)`.
struct Terminated {
  AnyRef actor;
  ExitReason reason = ExitReason::stopped;
  std::string text;  ///< to read, not to parse: for example what a handler threw
  /// Of an actor below this one that failed too often. Otherwise empty.
  std::string name{};
  /// The actor was started below the watcher, which is about to restart with its subtree.
  bool is_by_own_restart = false;
};

namespace detail {

template <int>
struct ConstantPriority;

template <class M>
constexpr int priority() {
  // A field of this name is no priority.
  if constexpr (requires { requires std::is_member_pointer_v<decltype(&M::priority)>; }) {
    return 0;
  } else if constexpr (requires { typename ConstantPriority<int{M::priority}>; }) {
    static_assert(M::priority >= -128 && M::priority <= 127, "a priority is from -128 to 127");
    return M::priority;
  } else {
    return 0;
  }
}

}  // namespace detail

enum class Handled : std::uint8_t {
  done,
  suspended,
  not_understood,
  undecodable,
  banned,   ///< or rejected by the runtime for another reason
  renamed,  ///< a field of a stored message seems to be; see FormerField
};

/// The untyped base of behaviours; see behaviour.hpp.
class BehaviourBase {
 public:
  virtual ~BehaviourBase() = default;
  virtual Handled dispatch(ActorCell& cell, MessageBlock& block) = 0;
};

/// What a pool needs to know of a message.
struct JobTraits {
  bool is_known = false;  ///< the protocol has it
  bool is_idempotent = false;
  bool has_key = false;
  std::uint64_t key = 0;  ///< equal for equal keys
  bool writes_stream = false;  ///< its handler takes a StreamWriter, and so outlasts its reply
};

/// An actor class as the runtime sees it. There is one object for each class.
struct ActorType {
  std::string_view name;
  ProtocolInfo (*protocol)() = nullptr;
  Handled (*dispatch)(Actor& actor, ActorCell& cell, MessageBlock& message) = nullptr;
  KindId kind = other_kind;
  /// Null if the class has no TROUPE_STATE.
  const StateFields* state = nullptr;
  /// How to read a message of the protocol, and its reply, by its number.
  detail::Decoders (*decoders_of)(std::uint32_t type_id) = nullptr;
  /// Whether the protocol has a message type, by its number.
  bool (*understands)(std::uint32_t type_id) = nullptr;
  void (*terminated)(Actor& actor, const Terminated& notice) = nullptr;
  void (*undelivered)(Actor& actor, const Undelivered& notice) = nullptr;
  void (*receive_timeout)(Actor& actor) = nullptr;
  void (*unhandled)(Actor& actor, Envelope&& message) = nullptr;
  bool is_reentrant = false;
  /// The priority of a message type, by its number. Null if all have the same.
  int (*priority_of)(std::uint32_t type_id) = nullptr;
  /// `context` resolves the references in the message.
  JobTraits (*job_traits)(const MessageBlock& message, const void* context) = nullptr;
  /// The handler of Replied for a message type, by its number. Returns null if there is none.
  const detail::RepliedHandler* (*replied)(std::uint32_t type_id) = nullptr;
  /// `unhandled` gets each JobOffer at once, also while it holds its mailbox, and passes it on to a
  /// worker.
  bool passes_jobs_on = false;
  /// on_start() sets its timers and subscriptions again, so they do not keep it on its node.
  bool restores_on_start = false;
  /// It gets Undelivered::Reason::reply_dropped from a receiver with state too.
  bool handles_reply_dropped = false;
  bool takes_job_context = false;  ///< one of its handlers does
  /// How long a drain waits for a coroutine that writes a Stream, which may have no end.
  base::Duration stream_drain_time = stream_drain_time_default;
  /// Its protocol has the runtime's StoredDelivery, as a test's probe has, and not only a namesake.
  bool unpacks_deliveries = false;

  static constexpr base::Duration stream_drain_time_default = std::chrono::seconds{3};
};

/// The same class, counted under a hosted name or pattern. Lives forever.
[[nodiscard]] const ActorType& as_kind(const ActorType& type, std::string_view kind);

/// The base class of every actor. An actor has private state and handles one message at a time.
///
/// An actor class lists its messages in a public `using Protocol = troupe::Protocol<…>`, and those
/// that only actors may send in `using Internal = troupe::Protocol<…>`. It handles
/// each of them in a public member function `on`, in one of these forms:
///
///   void on(const M&)              handles a message; an ask is answered when the function returns
///   R on(const M&)                 replies to an ask; M has `using Reply = R`. A Result<R> may
///                                  refuse, an AskResult<R> passes on another ask's result.
///                                  Its not_run becomes may_have_run, because this handler has run
///   Task<R> on(M)                  a coroutine, which may co_await. Other messages wait for its
///                                  end, unless the class has a public
///                                  `static constexpr bool reentrant = true`
///   void on(const M&, ReplyTo<R>)  replies later, or forwards the request; also as a coroutine:
///                                  Task<> on(M, ReplyTo<R>)
///   … on(M, StoredReplyTo<R>)      the same for a message with `once`, also after a failover
///   … on(M, JobContext)            one of the first three, for a job that may be stopped
///   … on(M, StreamWriter<T>)       replies with many values; see reply_stream.hpp
///
/// These public member functions are optional:
///
///   void on(const Terminated&)      see watch()
///   void on(const Undelivered&)     see deliver()
///   void on(const Replied<M>&)      see deliver()
///   void on_upgrade(const OldState&)  see old_state.hpp
///   void on(const ReceiveTimeout&)  see set_receive_timeout()
///   void on_unhandled(Envelope&&)   gets messages that the protocol lacks. Without it they become
///                                   dead letters (`refused`). An ask ends at its deadline, unless
///                                   this function throws, or calls AnyRef::pass_on()
///
/// An actor with a timer or a subscription does not move to a new node. If on_start() sets them all,
/// allow it with `static constexpr bool restores_on_start = true`.
///
/// A node that leaves waits 3 s for a coroutine that writes a Stream. For another time, declare
/// `static constexpr troupe::Duration stream_drain_time = std::chrono::seconds{20}`.
///
/// What a handler throws:
///
/// - Refusal: the asker gets the refusal, and the actor continues.
/// - RetryAfter: a job, a delivery or a reminder comes again, and the actor continues.
/// - Any other exception: the ask fails, and so does the actor. This includes the WrongResult that
///   a Result throws when a handler reads a value that it does not hold.
///
/// With TROUPE_STATE, each of these undoes the handler, and so does an error that it returns.
///
/// The protected member functions may be called only from the actor's own handlers.
class Actor {
 public:
  Actor();
  virtual ~Actor() = default;
  Actor(const Actor&) = delete;
  Actor& operator=(const Actor&) = delete;

  // A class may hide these three with public members of its own; see above.
  static constexpr bool reentrant = false;
  static constexpr base::Duration stream_drain_time = ActorType::stream_drain_time_default;
  static constexpr std::nullptr_t on_unhandled = nullptr;

  /// Called before the first message, and again after each restart.
  virtual void on_start() {}  // No coroutine. To await, call handle_first().
  /// Called after a crash, on the new object, before on_start(). `why` is the text of the
  /// exception.
  virtual void on_restart(const std::string& why) { (void)why; }  // No coroutine; see on_start().
  /// Called before an object is destroyed in order: when the actor ends, or before a restart
  /// without a failure (`stopped`). Not called after a crash, if the actor was killed because it
  /// did not stop in time, or if another node has its name now.
  virtual void on_stop(ExitReason) {}  // No coroutine: await in a handler, and call stop() there.

 protected:
  [[nodiscard]] ActorSystem& system() const;
  /// If this actor has a name in the cluster, the reference also reaches it after a sleep or a move,
  /// but not if this activation stops. It equals find(name()); see also same_activation().
  [[nodiscard]] AnyRef self() const;
  template <class A>
  [[nodiscard]] ActorRef<A> self_as() const {
    return ActorRef<A>{self()};
  }
  [[nodiscard]] base::TimePoint now() const;
  /// The time of the calendar. Unlike now(), it may be stored. The test kits move it.
  [[nodiscard]] base::WallTime wall_now() const;
  /// The actor's name in the cluster, such as account/7. Without one, the name of its class.
  [[nodiscard]] std::string name() const;
  /// What stands for the "*" in the pattern that hosts this actor: "7" for account/7. Else empty.
  [[nodiscard]] std::string key() const;
  /// A number that grows with each holder of this actor's name in the cluster, also across restarts
  /// of the whole cluster. 0 if the actor has no such name. To keep late writes of earlier holders
  /// out of a database or a device, write it along, and refuse lower ones there (a fencing token).
  /// Actors that follow each other on one node, as after sleep or stop(), may have the same epoch.
  [[nodiscard]] std::uint64_t epoch() const;
  /// Seeded with the system's seed and the number of this actor.
  [[nodiscard]] base::Random& random();

  /// A reference to a name in the cluster: `find<Account>("account", 7)` is account/7. The first
  /// message starts the actor. See Names::find(), also for the next two.
  template <class A, class... Key>
  [[nodiscard]] ActorRef<A> find(const std::string& name, const Key&... key) const {
    return names().find<A>(name, key...);
  }
  /// Starts an actor that always runs, on some node that hosts the name. With TROUPE_STATE, this
  /// and stop(name) are stored with the handler's changes, and hold once its reply has left.
  template <class A, class... Key>
  ActorRef<A> start(const std::string& name, const Key&... key) const {
    const std::string full = Names::joined(name, key...);
    names().check_start(full, key...);
    const ActorRef<A> started{names().find_any(full)};
    give_command(Names::Order::start, full);
    return started;
  }
  /// Ends the actor of a name, wherever it runs.
  void stop(const std::string& name) const { give_command(Names::Order::stop, name); }
  /// Sends a message to all actors that have subscribed to the topic; see Names::publish().
  template <base::Message M>
  [[nodiscard]] base::Outcome publish(const std::string& topic, M message) const {
    return names().publish(topic, std::move(message));
  }
  /// The same, but `co_await` waits so long for room at the topic.
  template <class M>
  [[nodiscard]] Send publish(const std::string& topic, M&& message,
                             base::WaitTime timeout) const {
    return names().publish(topic, std::forward<M>(message), timeout);
  }
  /// From its next handler on, and until it ends, this actor gets the messages M that are published
  /// to the topic:
  ///
  ///   subscribe<Said>("room/general");  // void on(const Said&)
  ///
  /// - The actor handles no other message before the topic knows of it. If it then tells others
  ///   that it listens, it misses nothing that they publish. If the topic cannot be reached for
  ///   5 s, the actor goes on, and may miss some.
  /// - If it misses messages, for example because its mailbox is full, it gets one Missed before
  ///   the next message, if its protocol has that.
  /// - A second subscription to the topic has no effect.
  /// - To leave the topic earlier, call unsubscribe().
  ///
  /// Throws std::logic_error if the protocol lacks M, and Refusal unless the topic has 1 to 242 bytes.
  template <base::Message M>
  void subscribe(const std::string& topic) {
    subscribe_any(topic, message_type<M>);
  }
  /// The same, but `co_await` returns `accepted` once the topic knows of this actor. So no update
  /// is lost behind a snapshot that the same handler asks for next. After `timeout` it returns
  /// `expired`; the subscription stays, and may be awaited again.
  template <base::Message M>
  [[nodiscard]] detail::Subscribed subscribe(const std::string& topic, base::WaitTime timeout) {
    detail::Subscribed subscribed{timeout};
    subscribe_any(topic, message_type<M>, subscribed.on_joined());
    return subscribed;
  }
  /// Ends this actor's subscriptions to a topic. Does nothing if it has none.
  ///
  /// From its next handler on, the topic puts nothing more into its mailbox. Messages that are there
  /// already are still handled. Like subscribe(), it is not undone if the handler throws.
  void unsubscribe(const std::string& topic) { unsubscribe_any(topic, Subscription::any_type); }
  /// The same for the messages M only.
  template <base::Message M>
  void unsubscribe(const std::string& topic) {
    message_type<M>.visit_names(
        [&](std::string_view name) { unsubscribe_any(topic, base::fnv1a(name)); });
  }
  /// The nodes of the cluster, sorted by name.
  [[nodiscard]] std::vector<Member> members() const { return names().members(); }

  /// Starts a child. This actor supervises its children, and they stop before it does. Fails like
  /// ActorSystem::spawn(), with `closed` if this actor is ending, and with invalid_argument if this
  /// actor has a strategy, or if the child has both a name and TROUPE_STATE.
  template <class A, class... Args>
  base::Result<ActorRef<A>> spawn(SpawnOptions options, Args... args);
  /// Ends this actor when the current handler returns, or a coroutine next waits in co_await. If the
  /// handler throws before that, the actor has failed.
  void stop();
  /// Stops the actor that the reference reaches now, on any node, before the messages in its mailbox.
  /// A started name then begins again: stop(name) ends it for good.
  void stop(const AnyRef& actor);

  /// Sends this actor one Terminated when `actor` ends. The notice also comes if the actor has
  /// ended already, if its node dies, or if the reference is empty. Throws std::logic_error if this
  /// class has no handler for Terminated. To end together with the other actor, call stop() in that
  /// handler.
  ///
  /// A watch of a name follows this actor's earlier messages to it, and an earlier start(). It wakes
  /// no actor: if none runs then, the notice says no_such_actor. A restart of this actor ends its
  /// watches of the spawned children that it stops, and no others.
  ///
  /// The notice comes behind the other actor's messages that are in the mailbox already. It comes at
  /// once if a node is lost, and while this actor takes no messages, as during a co_await. With
  /// TROUPE_STATE it waits for the coroutine, unless the class is reentrant.
  void watch(const AnyRef& actor);
  /// No notice comes afterwards. For a name, this also ends the watches of its actors' self().
  void unwatch(const AnyRef& actor);

  /// Sends a message that arrives exactly once, whichever of the two nodes dies. It is stored in
  /// one step with the fields that the handler changes, and sent again until the receiver has
  /// stored what it changed:
  ///
  ///   balance_ -= m.amount;
  ///   deliver(m.to, Deposit{m.amount});
  ///
  /// - Messages to one receiver keep their order.
  /// - If there is no receiver, or it refuses the message, this actor's handler
  ///   `void on(const Undelivered&)` is called. Without that handler, this function throws.
  /// - The reply goes to `void on(const Replied<M>&)`, if this class has it. Exactly one of the two
  ///   handlers takes effect.
  /// - This actor needs TROUPE_STATE. On a node, both actors need a name in the cluster.
  /// - For a pool, or another receiver without TROUPE_STATE, the message must be `idempotent`. Such
  ///   a job runs at least once, and may have a time limit, a priority and a delay. It waits for a name
  ///   that no node has yet, if the reference names the class.
  /// - Any error of the receiver's handler but a Refusal counts as a failed attempt.
  /// - The two notices wait while a coroutine of this actor does, unless the class is reentrant.
  /// - While 10,000 messages or 200,000 jobs of this actor wait, so does its mailbox.
  /// - A message may take nearly 16 MiB, like an ask. A larger one throws std::length_error. Above
  ///   64 KiB it waits in the store, and not in memory.
  template <class T, base::Message M>
  void deliver(const ActorRef<T>& to, M message, const DeliveryOptions& options = {}) {
    if constexpr (!ProtocolOf<T>::template contains<M>) {
      (void)mistake::ProtocolLacksMessage<M, ProtocolOf<T>>{};
    }
    static_cast<void>(&readable_type<M>);  // so that events have its name
    constexpr bool knows_class = std::is_base_of_v<Actor, T>;
    constexpr bool lacks_state = knows_class && !detail::StateOf::is_named<T>;
    if constexpr (lacks_state && !is_idempotent<M>) {
      (void)mistake::ReceiverNeedsState<M, ProtocolOf<T>, T>{};
    }
    deliver_any(to, actors::as_message(std::move(message)), options,
                {is_idempotent<M>, knows_class, lacks_state, detail::priority<M>()});
  }
  /// Cancels the messages M that this actor has given to deliver() with this key. The order is stored
  /// with the handler's changes. Each message ends as Undelivered, unless its handler has ended.
  ///
  /// - A job that waits never begins. One that runs gets its stop token; see JobContext.
  /// - A receiver with state refuses the message when its turn comes.
  /// - The empty key stands for the messages without one.
  template <base::Message M>
  void cancel(std::string_view key) {
    cancel_any(message_type<M>, key);
  }

  /// Has this actor handle a message at a time of the calendar, also if it sleeps, moves or loses
  /// its node meanwhile. The reminder is stored with the handler's changes:
  ///
  ///   remind(30min, Expire{});
  ///   remind(closes_at, Close{7}, "lot-7");
  ///
  /// - It replaces an earlier one of the same type and key, which is then never handled.
  /// - It is never early, and takes effect once. To repeat it, call remind() in its handler.
  /// - If its handler throws or answers with an error, it is undone, and comes again after 1 to 10 s.
  ///   After a Refusal it does not come again.
  /// - A message may take 64 KiB, and a key 1,024 bytes. More throws std::length_error.
  ///
  /// Throws std::logic_error unless the class has TROUPE_STATE, and M in its Protocol.
  template <class D, base::Message M>
  void remind(std::chrono::time_point<std::chrono::system_clock, D> time, M message,
              std::string_view key = {}) {
    remind_any({}, base::WireCodec<D>::to_ns(time.time_since_epoch()),
               actors::as_message(std::move(message)), key);
  }
  template <class Rep, class Period, base::Message M>
  void remind(std::chrono::duration<Rep, Period> delay, M message, std::string_view key = {}) {
    remind_any(wall_now(), base::WireCodec<decltype(delay)>::to_ns(delay),
               actors::as_message(std::move(message)), key);
  }
  /// The same at each time of a schedule, until cancel_reminder():
  ///
  ///   remind(CronSchedule{"0 3 * * *", "Europe/Berlin"}, Night{});
  ///
  /// - After an outage it comes once, however many of its times have passed.
  /// - Setting the same schedule again, as in on_start(), keeps a time that is overdue or failing.
  ///   It changes only the message.
  /// - A Refusal of the handler ends only the present occurrence.
  ///
  /// Throws Refusal if the text is wrong or never matches, or if the zone is unknown.
  template <base::Message M>
  void remind(const CronSchedule& schedule, M message, std::string_view key = {}) {
    remind_any(schedule, actors::as_message(std::move(message)), key);
  }
  /// Does nothing if there is no such reminder.
  template <base::Message M>
  void cancel_reminder(std::string_view key = {}) {
    cancel_reminder_any(message_type<M>, key);
  }

  /// When the handler has ended, the fields and reminders leave the store, and the actor ends. The
  /// next message finds it new. Its replies and deliveries still arrive, and its answers to requests
  /// with `once` stay for their retention. If the handler throws, nothing is erased. Throws
  /// std::logic_error unless the class has TROUPE_STATE.
  void erase_state();

  /// `co_await saved()` continues when all changes so far are stored. What the actor sends waits by
  /// itself. So this is for other effects, such as writing a file, and for changes that are to stay
  /// although the handler refuses afterwards. Returns at once if the class has no TROUPE_STATE.
  using Saved = detail::Saved;
  [[nodiscard]] static Saved saved() { return {}; }

  using TimerId = std::uint64_t;
  /// Sends this actor a message after `delay`. The timer ends when the actor ends or restarts, also
  /// if its message is in the mailbox already. A full mailbox takes it too. Throws std::logic_error
  /// unless the Protocol has M.
  template <base::Message M>
  TimerId after(base::WaitTime delay, M message) {
    return add_timer(delay, /*repeats=*/false, message_type<M>, message_maker(std::move(message)));
  }
  /// Sends this actor a message at every multiple of `interval` from now on. While one of them
  /// waits in the mailbox, further ones are left out. Throws like after(), and
  /// std::invalid_argument unless `interval` is positive.
  template <base::Message M>
  TimerId every(base::WaitTime interval, M message) {
    return add_timer(interval, /*repeats=*/true, message_type<M>,
                     message_maker(std::move(message)));
  }
  /// Stops a timer, also if its message waits in the mailbox or the stash already. Does nothing if
  /// the timer has ended, or never existed.
  void cancel(TimerId timer);

  using Delay = detail::Pause;
  /// `co_await delay(d)` continues after `duration`.
  [[nodiscard]] static Delay delay(base::WaitTime duration) { return Delay{duration}; }
  /// `co_await blocking(function, timeout)` runs a function on another thread; see blocking.hpp.
  template <class Function>
  [[nodiscard]] static auto blocking(Function&& function,
                                     base::WaitTime timeout = ask_timeout_default) {
    return actors::blocking(std::forward<Function>(function), timeout);
  }

  /// Passes the reply to a function or member function of this actor, which runs between messages.
  /// Use it in handlers that are not coroutines. The reply is lost if the actor ends or restarts
  /// first. It comes behind the replier's messages that are in the mailbox already.
  ///   pipe(prices_.ask(GetPrice{}), &Shop::on_price);  // void on_price(AskResult<Price>)
  template <class T, class Function>
  requires std::is_invocable_v<Function&, AskResult<T>>
  void pipe(Ask<T> ask, Function function) {
    pipe_any(ask, [context = ask.decode_context(),
                   function = std::move(function)](Envelope&& reply) mutable {
      function(Ask<T>::to_result(std::move(reply), context));
    });
  }
  template <class T, class A, class Argument>
  void pipe(Ask<T> ask, void (A::*member)(Argument)) {
    pipe(std::move(ask), [self = static_cast<A*>(this), member](AskResult<T> result) {
      (self->*member)(std::move(result));
    });
  }

  /// Has this actor handle a message before all that wait in its mailbox or its stash. With it,
  /// on_start() can begin a coroutine, for which other messages wait unless the class is reentrant:
  ///
  ///   void on_start() override { handle_first(Load{}); }
  ///   troupe::Task<> on(Load) { prices_ = (co_await shop_.ask<GetPrices>()).value(); }
  ///
  /// Several calls keep their order. The message ends with the actor's object. If on_start() has
  /// called this, and the handler throws or stops the actor, then the start has failed. Throws
  /// std::logic_error if the protocol lacks M.
  template <base::Message M>
  void handle_first(M message) {
    handle_first_any(actors::as_message(std::move(message), Answerable::yes));
  }

  /// Lets a behaviour handle some of the protocol's messages, from the next message on. `actor` is
  /// `*this`. Include behaviour.hpp to use it.
  template <class B, class... Args>
  void become(typename B::ActorClass& actor, Args&&... args);
  void unbecome();

  /// Puts the message that is being handled aside until unstash_all(). An ask can still be answered
  /// then, unless its deadline has passed. Returns mailbox_full if the stash is full: the asker
  /// gets an error, and a message without an asker becomes a dead letter. Not for coroutines.
  template <base::Message M>
  [[nodiscard]] base::Outcome stash(M message) {
    return stash_any(actors::as_message(std::move(message), Answerable::yes));
  }
  /// The same for a handler that has a ReplyTo.
  template <base::Message M, class R>
  [[nodiscard]] base::Outcome stash(M message, ReplyTo<R> reply) {
    return stash_any(actors::as_message(std::move(message), Answerable::yes), &reply.right_);
  }
  /// Bounds the stash. `bytes_max` is the size of all its messages together; 0 means no such bound.
  void set_stash_max(std::uint32_t messages_max, std::size_t bytes_max = 0);
  /// Handles the stashed messages next, in their order, before those in the mailbox. A restart does
  /// the same.
  void unstash_all();

  /// Calls `void on(const ReceiveTimeout&)` once when the actor has been idle for `idle_max`, and
  /// again only after another message. 0 turns it off. An actor is not idle while a message waits
  /// in its mailbox, or while a coroutine holds the mailbox. Throws std::logic_error if the class
  /// has no such handler.
  ///
  /// For an actor that ticks: `set_receive_timeout(1min, {.ignores_timers = true})`.
  void set_receive_timeout(base::WaitTime idle_max, ReceiveTimeoutOptions options = {});

  [[nodiscard]] ActorCell& cell() const { return *cell_; }

 private:
  friend class ActorCell;
  friend ActorCell& detail::cell_of(const Actor& actor);
  /// Throws std::logic_error if this system has no names.
  [[nodiscard]] Names& names() const;

  using MessageMaker = std::function<Envelope()>;
  template <class M>
  static MessageMaker message_maker(M message) {
    return
        [message = std::move(message)] { return actors::as_message(M{message}, Answerable::yes); };
  }
  TimerId add_timer(base::Duration delay, bool repeats, const MessageType& message,
                    MessageMaker maker);
  void give_command(Names::Order order, const std::string& name) const;
  void deliver_any(const AnyRef& to, const Envelope& message, const DeliveryOptions& options,
                   const DeliveryTraits& traits);
  void cancel_any(const MessageType& message, std::string_view key);
  void remind_any(base::WallTime from, base::Duration delay, const Envelope& message,
                  std::string_view key);
  void remind_any(const CronSchedule& schedule, const Envelope& message, std::string_view key);
  void cancel_reminder_any(const MessageType& message, std::string_view key);
  void subscribe_any(const std::string& topic, const MessageType& message,
                     std::function<void()> joined = {});
  void unsubscribe_any(const std::string& topic, std::uint32_t type);
  void handle_first_any(Envelope message);
  void pipe_any(OpenAsk& ask, std::function<void(Envelope&&)> handler);
  void become_any(std::unique_ptr<BehaviourBase> behaviour);
  /// Without `reply`, it takes the asker of the running handler.
  [[nodiscard]] base::Outcome stash_any(Envelope message, ReplyRight* reply = nullptr);

  ActorCell* cell_;
};

}  // namespace troupe::actors
