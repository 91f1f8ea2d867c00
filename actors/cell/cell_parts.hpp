#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/parts/actor_timers.hpp"
#include "actors/cell/parts/interceptor.hpp"
#include "actors/cell/parts/piped_replies.hpp"
#include "actors/cell/parts/stash.hpp"
#include "actors/cell/parts/state_keeper.hpp"
#include "actors/cell/parts/suspended_coroutines.hpp"
#include "actors/cell/parts/watchers.hpp"
#include "actors/cell/system_core.hpp"
#include "actors/cell/timed_handler.hpp"
#include "base/random.hpp"

namespace troupe::actors {

/// A coroutine handler that has not ended.
struct ActorCell::RunningTask {
  /// The handler's, so that it lives until the handler has ended; null if it is the actor's own.
  std::shared_ptr<BehaviourBase> behaviour{};
  Task<Envelope> task;
  Asker asker;
  const MessageType* message = nullptr;
  std::unique_ptr<TimedHandler> timed{};
};

/// The state of a cell that few actors need. Belongs to the actor's turn. Allocated on first use,
/// and lives as long as the actor.
struct ActorCell::Parts {
  explicit Parts(ActorCell& of) : cell(of) {}

  // Made on first use.
  [[nodiscard]] ActorTimers& use_timers();
  [[nodiscard]] Stash& use_stash();
  [[nodiscard]] PipedReplies& use_piped_replies();
  [[nodiscard]] Interceptor& use_interceptor();

  /// See ActorCell::tie(). `is_restored`: timers and subscriptions do not count.
  [[nodiscard]] Tie tie(bool is_restored) const;

  ActorCell& cell;
  std::string label;  ///< empty: the type's name
  std::uint64_t epoch = 0;
  RestartPolicy restart = SpawnOptions{}.restart;
  ExitHook on_exit;
  LeftHook on_left;
  /// Made by the first failure.
  std::optional<RestartTracker> restarts;
  bool keep_mailbox = true;
  /// See SpawnOptions. Until on_start() has returned.
  bool is_successor = false;
  SpawnOptions::Woken woken = SpawnOptions::Woken::no;
  /// Somebody has called stop(name). The messages of its timers must not start the next actor.
  bool is_stopped_by_name = false;
  /// The next object is made once the children have ended.
  bool restart_wanted = false;
  Watchers watchers;
  std::vector<RunningTask> tasks;
  std::uint32_t tasks_max = SpawnOptions::tasks_max_default;
  /// They may close when this actor begins to wait for a reply.
  std::vector<AskRing> rings;
  SuspendedCoroutines suspended;
  /// See hold_messages().
  std::uint32_t holds = 0;
  std::uint32_t crashed_type = 0;  ///< of the message, until the failure is noted
  std::optional<ActorTimers> timers;
  std::optional<base::Random> random;
  std::string crash_text;
  std::string undecodable;
  std::string exit_text;
  AnyRef successor;
  /// Gets the remaining messages if the actor is to move. Empty: it stays.
  AnyRef moves_to;
  /// The actor ends after so much time without work.
  base::Duration idle_max = base::Duration::max();
  base::TimePoint worked_at;
  Timers::Id idle_timer = 0;
  std::shared_ptr<void> late_work;
  /// See defer_messages(). Its messages come after the stash, and before the mailbox.
  struct Deferred {
    std::vector<Envelope> messages;
    bool has_admitted = false;
  };
  std::unique_ptr<Deferred> deferred;
  /// Objects in a row that ended before their first message.
  std::uint32_t failed_starts = 0;
  /// See ExitReport.
  bool was_waiting = false;
  base::WallTime due = base::StateStore::never_due;
  std::unique_ptr<Stash> stash;
  std::unique_ptr<PipedReplies> piped_replies;
  std::unique_ptr<Interceptor> interceptor;
  /// Counts the objects of this actor.
  std::uint64_t object = 1;
  /// Only for classes with TROUPE_STATE.
  std::unique_ptr<StateKeeper> state;
};

/// Calls user code. Its exceptions are caught only here.
template <class Function>
void ActorCell::guarded(Function&& function) {
  try {
    function();
  } catch (...) {
    note_exception();
  }
}

}  // namespace troupe::actors
