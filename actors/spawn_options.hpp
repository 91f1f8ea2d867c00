#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "actors/mailbox/mailbox_policy.hpp"
#include "actors/message/envelope.hpp"
#include "actors/rules/exit_reason.hpp"
#include "actors/rules/supervision.hpp"
#include "base/clock.hpp"
#include "base/state_store.hpp"

namespace troupe::actors {

class Scheduler;

/// Called once when an actor ends, on the actor's thread. Watchers and the parent are told after
/// `proceed` was called, once, from any thread. A node uses it to free the actor's name first.
using ExitHook = std::function<void(ExitReason reason, std::function<void()> proceed)>;

/// Called when an actor ends, on the actor's thread: once for each message in its stash and then in
/// its mailbox, the oldest first. Without this hook these messages become dead letters. Not called
/// if ActorSystem::hand_over() has named a successor, which then gets the messages.
using LeftHook = std::function<void(Envelope&& message)>;

/// Which worker of a pool gets a message, among those that have room.
enum class Routing : std::uint8_t {
  on_demand,     ///< one that has nothing to do; all else waits in the pool
  round_robin,   ///< each in turn
  random,        ///< any
  least_loaded,  ///< the one that has the fewest messages
  /// The worker that already has a message with the same key, in order. Else the least loaded. A
  /// message type names its key: `static constexpr auto key = &Convert::file`.
  by_key,
  /// All of them. The asker gets the first answer.
  broadcast,
};

/// How to start an actor. Each field has an initialiser, so that `-Wextra` accepts options that
/// name only some fields.
struct SpawnOptions {
  /// The name in logs. With Node::spawn(), it is also the name in the cluster. That of an actor's
  /// child is only a label: find() does not reach it, and a child with TROUPE_STATE cannot have one.
  std::string name{};
  /// How many messages the mailbox holds, from 1 to 2^30. Values outside are moved to the nearest
  /// bound. MailboxPolicy explains this and the next three fields.
  std::uint32_t mailbox_messages_max = 10'000;
  std::size_t mailbox_bytes_max = 0;
  Overflow overflow = Overflow::wait;
  bool mailbox_by_priority = false;
  /// When this actor restarts after a failure. If it fails too often, its parent fails, too.
  RestartPolicy restart{};
  /// For Node::host(): which actors restart when one fails whose name is below this one's. See
  /// Names::start(). With another than the default, Actor::spawn() fails in this actor.
  Strategy strategy = Strategy::one_for_one;
  /// Whether a restart keeps the messages in the mailbox and the stash. Otherwise they become dead
  /// letters. The message that crashed the actor is always dropped, and its asker gets
  /// may_have_run.
  bool keep_mailbox = true;
  /// For reentrant actors: how many coroutine handlers may wait at once. Further messages stay in
  /// the mailbox. A handler must not wait for something that needs one more handler to run.
  std::uint32_t tasks_max = tasks_max_default;
  /// How long this actor may take to stop. Then it is killed: nobody waits for it any longer, but a
  /// handler that still runs cannot be interrupted, and the actor ends when that handler returns.
  /// Rounded to milliseconds; more than 49 days means forever.
  base::Duration stop_timeout = stop_timeout_default;
  /// An actor of a pattern, such as account/7 of "account/*", ends after so much time without a
  /// message, and its next message starts it again. It stays awake if it would lose something: if
  /// its class lacks TROUPE_STATE, which may be empty, or if it has a timer, watch, subscription,
  /// child or open request.
  base::Duration idle = idle_default;
  /// The scheduler that runs the actor. Null: the scheduler of the system.
  Scheduler* scheduler = nullptr;
  /// Gives the actor a thread of its own, where it may block: for drivers, files and blocking
  /// libraries. In a simulation it runs on the system's scheduler.
  bool own_thread = false;
  /// Not 0: the actor is a pool of so many equal workers. A name that is hosted has so many on each
  /// node that hosts it. Messages for which no worker has room wait in the pool's mailbox. The
  /// other options are for each worker. A worker that fails at a message starts again at once;
  /// see worker_restarts(). A message that it was handling is begun again, up to 3 times in all, if its
  /// type is `idempotent`. Else the asker gets may_have_run. See also Resize.
  std::uint32_t workers = 0;
  Routing routing = Routing::on_demand;
  /// Where the fields of TROUPE_STATE are stored under the actor's name; see base::StateStore. A node
  /// sets it. Without a store, the fields outlive the actor's restarts only.
  base::StateStore* store = nullptr;
  /// The number of this holder of the actor's name in the cluster; see Actor::epoch(). A node sets
  /// it. The actor then acts only while the node has a lease; see system/lease.hpp.
  std::uint64_t epoch = 0;
  ExitHook on_exit{};
  LeftHook on_left{};
  /// The actor goes on for one whose node has left or died. A node sets it. The subscriptions of
  /// on_start() then begin with Missed.
  bool is_successor = false;
  /// Whether the actor starts only because its state is due. A node sets it. If the runtime can do
  /// alone what is due, the actor gets no object before its first message.
  enum class Woken : std::uint8_t { no, maybe, yes };
  Woken woken = Woken::no;
  /// For a pool: how many jobs of deliver() may run at once, in the whole cluster. 0: no limit.
  std::uint32_t running_jobs_max = 0;
  /// For a pool: how many jobs may begin in a second, evenly, in the whole cluster. 0: no limit.
  double jobs_per_second = 0;
  /// For a pool of Node::host(): each worker is a child process of its node, where it may block,
  /// crash or leak. That process is this program again, whose main() runs up to the call of host().
  /// It is no node, so find() throws there. In a simulation, workers run as with `own_thread`.
  bool own_process = false;
  /// With `own_process`: a worker is killed if it and its children have more memory. 0: no bound.
  std::uint64_t process_bytes_max = 0;
  /// With `own_process`: a worker is replaced after so many messages. 0: never.
  std::uint64_t process_jobs_max = 0;
  /// For Node::host(): the names that were started below this one restart with it, as in Erlang.
  /// They stop in reverse order, the deepest first, and start one after the other. The same holds
  /// for each supervisor among them.
  bool restarts_subtree = false;
  /// For a pool: it keeps jobs away from nodes that fail them or are about to restart, and from jobs
  /// that may end their process; see docs/bad-jobs.md. False: any job goes to any free worker.
  bool blame = true;
  /// For Node::host() of a pattern whose class has TROUPE_STATE: the actors that are awake when
  /// their node dies, freezes or drains begin again on another one, without a message. Sleeping ones
  /// stay asleep. It costs a save at each start and each end. If the class has `restores_on_start`,
  /// watches and a receive timeout do not keep it from moving either; see docs/sessions.md.
  bool fails_over = false;
  /// The actor is a worker of a pool. The pool sets it.
  bool is_worker = false;

  static constexpr base::Duration stop_timeout_default = std::chrono::seconds{5};
  static constexpr std::uint32_t tasks_max_default = 1'000;
  static constexpr base::Duration idle_default = std::chrono::minutes{10};

  [[nodiscard]] bool has_plain_mailbox() const {
    return mailbox_bytes_max == 0 && overflow == Overflow::wait && !mailbox_by_priority;
  }
  [[nodiscard]] MailboxPolicy mailbox_policy() const {
    return {std::max(mailbox_messages_max, 1U), mailbox_bytes_max, overflow, mailbox_by_priority};
  }
};

}  // namespace troupe::actors
