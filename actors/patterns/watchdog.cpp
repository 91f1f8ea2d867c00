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

  /// Those of the workers, and then those of the actors' own threads.
  [[nodiscard]] std::vector<CurrentTurn> turns() const {
    std::vector<CurrentTurn> all = system.own_threads().current_turns();
    all.insert(all.begin(), pool.workers(), {});
    for (std::uint32_t worker = 0; worker < pool.workers(); ++worker) {
      all[worker] = pool.current_turn(worker);
    }
    return all;
  }

  [[nodiscard]] BusyActor describe(std::uint32_t at, const Thread& thread) const {
    const ActorCell* cell = system.cell_of(thread.turn.runnable);
    return {at < pool.workers() ? BusyActor::Kind::stuck : BusyActor::Kind::blocked,
            cell != nullptr ? cell->id() : base::ActorId{},
            std::string{cell != nullptr ? cell->type_name() : "not an actor"},
            system.clock().now() - thread.since, at};
  }

  [[nodiscard]] BusyActor describe(base::ActorId actor, const Suspect& suspect) const {
    const ActorCell* cell = system.cell_of(actor);
    return {BusyActor::Kind::endless, actor,
            std::string{cell != nullptr ? cell->type_name() : std::string_view{}},
            system.clock().now() - suspect.since};
  }

  void log(const BusyActor& found) const {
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
        base::log(
            base::LogLevel::info, "actors",
            "actor {} of class '{}' has been in one handler for {} ms, on a thread of its own", who,
            found.type, ms);
        return;
      case BusyActor::Kind::endless:
        base::log(base::LogLevel::warn, "actors",
                  "actor {} of class '{}' has kept itself busy for {} ms: it sends to itself, or "
                  "awaits what is ready, without end",
                  who, found.type, ms);
    }
  }

  /// Logs the actors that are found busy for the first time, and sets the timer of the next check.
  void check() {
    const base::TimePoint now = system.clock().now();
    std::vector<BusyActor> found;
    std::vector<base::ActorId> asked;
    {
      const base::MutexLock lock{mutex};
      if (is_over) {
        return;
      }
      check_suspects(now, found);
      check_threads(now, found);
      asked = std::ranges::to<std::vector>(std::views::keys(suspects));
      timer = system.timers().add(now + options.turn_max / 2, [weak = weak_from_this()] {
        if (const auto alive = weak.lock()) {
          alive->check();
        }
      });
    }
    for (const base::ActorId actor : asked) {
      ask(actor);
    }
    for (const BusyActor& busy : found) {
      log(busy);
    }
  }

  void check_suspects(base::TimePoint now, std::vector<BusyActor>& found) TROUPE_REQUIRES(mutex) {
    std::erase_if(suspects, [this](const auto& one) {
      return !one.second.has_confessed || system.cell_of(one.first) == nullptr;
    });
    for (auto& [actor, suspect] : suspects) {
      suspect.has_confessed = false;
      if (now - suspect.since >= options.turn_max && !std::exchange(suspect.is_endless, true)) {
        found.push_back(describe(actor, suspect));
      }
    }
  }

  /// The actors that run on workers become suspects.
  void check_threads(base::TimePoint now, std::vector<BusyActor>& found) TROUPE_REQUIRES(mutex) {
    const std::vector<CurrentTurn> current = turns();
    threads.resize(current.size());
    for (std::uint32_t at = 0; at < current.size(); ++at) {
      const bool is_worker = at < pool.workers();
      const ActorCell* cell = is_worker ? system.cell_of(current[at].runnable) : nullptr;
      if (const base::ActorId actor = cell != nullptr ? cell->id() : base::ActorId{};
          actor && suspects.size() < suspects_max) {
        suspects.try_emplace(actor, Suspect{now});
      }
      Thread& thread = threads[at];
      if (current[at] != thread.turn || current[at].runnable == nullptr) {
        thread = {current[at], now};
        continue;
      }
      thread.is_long = now - thread.since >= options.turn_max;
      const base::Duration logged_after = is_worker ? options.turn_max : options.own_thread_max;
      if (now - thread.since >= logged_after && !std::exchange(thread.is_logged, true)) {
        found.push_back(describe(at, thread));
      }
    }
  }

  void ask(base::ActorId suspect) {
    (void)system.call(system.ref_of(suspect), [weak = weak_from_this(), suspect] {
      const auto state = weak.lock();
      if (state && ActorCell::current()->keeps_itself_busy()) {
        base::MutexLock lock{state->mutex};
        if (const auto found = state->suspects.find(suspect); found != state->suspects.end()) {
          found->second.has_confessed = true;
        }
      }
    });
  }

  ActorSystem& system;
  const WorkerPool& pool;
  const WatchdogOptions options;
  mutable base::Mutex mutex;
  bool is_over TROUPE_GUARDED_BY(mutex) = false;
  Timers::Id timer TROUPE_GUARDED_BY(mutex) = 0;
  std::vector<Thread> threads TROUPE_GUARDED_BY(mutex);  ///< as in turns()
  std::map<base::ActorId, Suspect> suspects TROUPE_GUARDED_BY(mutex);
};

Watchdog::Watchdog(ActorSystem& system, const WorkerPool& pool, WatchdogOptions options)
    : state_(std::make_shared<State>(system, pool, std::move(options))) {
  state_->check();
}

Watchdog::~Watchdog() {
  base::MutexLock lock{state_->mutex};
  state_->is_over = true;
  state_->system.timers().cancel(state_->timer);
}

std::uint32_t Watchdog::workers() const {
  return state_->pool.workers();
}

std::vector<CurrentTurn> Watchdog::turns() const {
  return state_->turns();
}

std::vector<BusyActor> Watchdog::busy() const {
  const State& state = *state_;
  std::vector<BusyActor> busy;
  base::MutexLock lock{state.mutex};
  const std::vector<CurrentTurn> turns = state.turns();
  for (std::uint32_t at = 0; at < std::min(turns.size(), state.threads.size()); ++at) {
    if (state.threads[at].is_long && turns[at] == state.threads[at].turn) {
      busy.push_back(state.describe(at, state.threads[at]));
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
