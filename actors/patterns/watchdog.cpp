#include "actors/patterns/watchdog.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <ranges>
#include <utility>

#include "actors/scheduler/own_thread.hpp"
#include "base/log.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

namespace {

/// Others are checked after these were cleared.
constexpr std::size_t suspects_max = 64;

}  // namespace

struct Watchdog::State : std::enable_shared_from_this<State> {
  /// A worker, or the thread of one actor.
  struct Thread {
    CurrentTurn turn;
    base::TimePoint since;
    bool is_long = false;
    bool is_logged = false;
  };
  /// An actor that may be sending itself messages forever.
  struct Suspect {
    base::TimePoint since;
    /// Since the last check, the actor has found that its next message comes from itself.
    bool has_confessed = false;
    bool is_endless = false;
  };

  State(ActorSystem& its_system, const WorkerPool& its_pool, WatchdogOptions its_options)
      : system(its_system), pool(its_pool), options(std::move(its_options)) {}

  ActorSystem& system;
  const WorkerPool& pool;
  const WatchdogOptions options;
  mutable base::Mutex mutex;
  bool is_over TROUPE_GUARDED_BY(mutex) = false;
  Timers::Id timer TROUPE_GUARDED_BY(mutex) = 0;
  std::vector<Thread> workers TROUPE_GUARDED_BY(mutex);
  std::vector<Thread> own_threads TROUPE_GUARDED_BY(mutex);
  std::map<base::ActorId, Suspect> suspects TROUPE_GUARDED_BY(mutex);

  [[nodiscard]] std::vector<BusyActor> look();
  void look_at_threads(BusyActor::Kind kind, base::TimePoint now, std::vector<BusyActor>& found)
      TROUPE_REQUIRES(mutex);
  void look_at_suspects(base::TimePoint now, std::vector<BusyActor>& found) TROUPE_REQUIRES(mutex);
  void suspect_those_who_run(base::TimePoint now) TROUPE_REQUIRES(mutex);
  void ask_suspects(const std::vector<base::ActorId>& asked);
  [[nodiscard]] std::vector<CurrentTurn> turns_of(BusyActor::Kind kind) const;
  [[nodiscard]] BusyActor describe(BusyActor::Kind kind, std::size_t at,
                                   const Thread& thread) const;
  [[nodiscard]] BusyActor describe(base::ActorId actor, const Suspect& suspect) const;
  void log(const BusyActor& found) const;
};

/// The current turns of the workers, or of the actors' own threads.
std::vector<CurrentTurn> Watchdog::State::turns_of(BusyActor::Kind kind) const {
  if (kind == BusyActor::Kind::blocked) {
    return system.own_threads().current_turns();
  }
  std::vector<CurrentTurn> turns;
  for (std::uint32_t worker = 0; worker < pool.workers(); ++worker) {
    turns.push_back(pool.current_turn(worker));
  }
  return turns;
}

BusyActor Watchdog::State::describe(BusyActor::Kind kind, std::size_t at,
                                    const Thread& thread) const {
  BusyActor busy{kind,
                 {},
                 "not an actor",
                 system.clock().now() - thread.since,
                 static_cast<std::uint32_t>(at)};
  if (const ActorCell* cell = system.cell_of(thread.turn.runnable)) {
    busy.actor = cell->id();
    busy.type = cell->type_name();
  }
  return busy;
}

BusyActor Watchdog::State::describe(base::ActorId actor, const Suspect& suspect) const {
  const ActorCell* cell = system.cell_of(actor);
  return {BusyActor::Kind::endless, actor,
          std::string{cell != nullptr ? cell->type_name() : std::string_view{}},
          system.clock().now() - suspect.since};
}

void Watchdog::State::log(const BusyActor& found) const {
  const std::string name = options.name_of ? options.name_of(found.actor) : std::string{};
  const std::string number = std::to_string(found.actor.value);
  const std::string who = name.empty() ? number : "'" + name + "', number " + number;
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(found.duration).count();
  switch (found.kind) {
    case BusyActor::Kind::stuck:
      base::log(base::LogLevel::error, "actors",
                "actor {} of class '{}' has kept worker {} for {} ms: a handler does not return",
                who, found.type, found.worker, ms);
      return;
    case BusyActor::Kind::blocked:
      base::log(base::LogLevel::info, "actors",
                "actor {} of class '{}' has been in one handler for {} ms, on a thread of its own",
                who, found.type, ms);
      return;
    case BusyActor::Kind::endless:
      base::log(base::LogLevel::warn, "actors",
                "actor {} of class '{}' has kept itself busy for {} ms: it sends to itself, or "
                "awaits what is ready, without end",
                who, found.type, ms);
  }
}

std::vector<BusyActor> Watchdog::State::look() {
  const base::TimePoint now = system.clock().now();
  std::vector<BusyActor> found;
  std::vector<base::ActorId> asked;
  {
    base::MutexLock lock{mutex};
    look_at_threads(BusyActor::Kind::stuck, now, found);
    look_at_threads(BusyActor::Kind::blocked, now, found);
    look_at_suspects(now, found);
    suspect_those_who_run(now);
    asked = std::ranges::to<std::vector>(std::views::keys(suspects));
  }
  ask_suspects(asked);
  return found;
}

void Watchdog::State::look_at_threads(BusyActor::Kind kind, base::TimePoint now,
                                      std::vector<BusyActor>& found) {
  const bool is_own = kind == BusyActor::Kind::blocked;
  const base::Duration logged_after = is_own ? options.own_thread_max : options.turn_max;
  std::vector<Thread>& threads = is_own ? own_threads : workers;
  const std::vector<CurrentTurn> turns = turns_of(kind);
  threads.resize(turns.size());
  for (std::size_t i = 0; i < turns.size(); ++i) {
    Thread& thread = threads[i];
    if (turns[i] != thread.turn || turns[i].runnable == nullptr) {
      thread = {turns[i], now};
      continue;
    }
    thread.is_long = now - thread.since >= options.turn_max;
    if (!thread.is_logged && now - thread.since >= logged_after) {
      thread.is_logged = true;
      found.push_back(describe(kind, i, thread));
    }
  }
}

void Watchdog::State::look_at_suspects(base::TimePoint now, std::vector<BusyActor>& found) {
  for (auto it = suspects.begin(); it != suspects.end();) {
    auto& [actor, suspect] = *it;
    if (system.cell_of(actor) == nullptr || !std::exchange(suspect.has_confessed, false)) {
      it = suspects.erase(it);
      continue;
    }
    if (!suspect.is_endless && now - suspect.since >= options.turn_max) {
      suspect.is_endless = true;
      found.push_back(describe(actor, suspect));
    }
    ++it;
  }
}

void Watchdog::State::suspect_those_who_run(base::TimePoint now) {
  for (const Thread& running : workers) {
    const ActorCell* cell = system.cell_of(running.turn.runnable);
    const base::ActorId actor = cell != nullptr ? cell->id() : base::ActorId{};
    if (actor && suspects.size() < suspects_max) {
      suspects.try_emplace(actor, Suspect{now});
    }
  }
}

void Watchdog::State::ask_suspects(const std::vector<base::ActorId>& asked) {
  for (const base::ActorId actor : asked) {
    (void)system.call(system.ref_of(actor), [weak = weak_from_this(), actor] {
      const auto state = weak.lock();
      if (state && ActorCell::current()->keeps_itself_busy()) {
        base::MutexLock lock{state->mutex};
        if (const auto found = state->suspects.find(actor); found != state->suspects.end()) {
          found->second.has_confessed = true;
        }
      }
    });
  }
}

Watchdog::Watchdog(ActorSystem& system, const WorkerPool& pool, WatchdogOptions options)
    : state_(std::make_shared<State>(system, pool, std::move(options))) {
  (void)state_->look();
  arm(state_);
}

Watchdog::~Watchdog() {
  base::MutexLock lock{state_->mutex};
  state_->is_over = true;
  state_->system.timers().cancel(state_->timer);
}

void Watchdog::arm(const std::shared_ptr<State>& state) {
  base::MutexLock lock{state->mutex};
  if (state->is_over) {
    return;
  }
  state->timer =
      state->system.timers().add(state->system.clock().now() + state->options.turn_max / 2,
                                 [weak = std::weak_ptr<State>{state}] {
                                   const auto alive = weak.lock();
                                   if (!alive) {
                                     return;
                                   }
                                   for (const BusyActor& found : alive->look()) {
                                     alive->log(found);
                                   }
                                   arm(alive);
                                 });
}

std::uint32_t Watchdog::workers() const {
  return state_->pool.workers();
}

std::vector<CurrentTurn> Watchdog::turns() const {
  std::vector<CurrentTurn> turns = state_->turns_of(BusyActor::Kind::stuck);
  const std::vector<CurrentTurn> own = state_->turns_of(BusyActor::Kind::blocked);
  turns.insert(turns.end(), own.begin(), own.end());
  return turns;
}

std::vector<BusyActor> Watchdog::busy() const {
  const State& state = *state_;
  std::vector<BusyActor> busy;
  base::MutexLock lock{state.mutex};
  for (const auto kind : {BusyActor::Kind::stuck, BusyActor::Kind::blocked}) {
    const auto& threads = kind == BusyActor::Kind::blocked ? state.own_threads : state.workers;
    const std::vector<CurrentTurn> turns = state.turns_of(kind);
    for (std::size_t i = 0; i < std::min(turns.size(), threads.size()); ++i) {
      if (threads[i].is_long && turns[i] == threads[i].turn) {
        busy.push_back(state.describe(kind, i, threads[i]));
      }
    }
  }
  for (const auto& [actor, suspect] : state.suspects) {
    if (suspect.is_endless) {
      busy.push_back(state.describe(actor, suspect));
    }
  }
  return busy;
}

}  // namespace troupe::actors
