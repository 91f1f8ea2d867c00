#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/scheduler/worker_pool.hpp"
#include "base/clock.hpp"
#include "base/ids.hpp"

namespace troupe::actors {

struct WatchdogOptions {
  /// A turn that takes longer is reported, after 1.5 times this duration at the latest. Raise it if
  /// your handlers compute for long.
  base::Duration turn_max = std::chrono::seconds{5};
  /// An actor that blocks its own thread for longer is logged, as information.
  base::Duration own_thread_max = std::chrono::minutes{1};
  /// Returns the name of an actor for the log, or an empty text. Called on the thread of the
  /// timers.
  std::function<std::string(base::ActorId)> name_of;
};

/// An actor that keeps a thread busy for too long.
struct BusyActor {
  enum class Kind : std::uint8_t {
    /// Its handler does not return, or its turn takes too long. Other actors lack a worker.
    stuck,
    /// Its handler does not return. It blocks only a thread of its own.
    blocked,
    /// It always has work: messages from itself, or a coroutine that awaits only what is ready.
    endless,
  };
  Kind kind = Kind::stuck;
  base::ActorId actor;
  std::string type;  ///< the actor's class
  /// At least this long.
  base::Duration duration{0};
  std::uint32_t worker = 0;  ///< only if stuck
};

/// Finds actors that keep a thread busy for longer than turn_max. The log names each once, and
/// busy() lists them.
///
/// Thread-safe. Runs on a timer of the system. The system and the pool must outlive it. It costs
/// running actors nothing, except that a suspect looks once into its own mailbox. It does not
/// notice messages that an actor sends to itself if the mailbox has a policy.
class Watchdog {
 public:
  Watchdog(ActorSystem& system, const WorkerPool& pool, WatchdogOptions options = {});
  ~Watchdog();
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;

  /// The busy actors at the last check, without those that have returned since. They may end at any
  /// moment.
  [[nodiscard]] std::vector<BusyActor> busy() const;
  [[nodiscard]] std::uint32_t workers() const;
  /// What the workers and the actors' own threads run now.
  [[nodiscard]] std::vector<CurrentTurn> turns() const;

 private:
  struct State;

  /// Shared with the timer, which may run while the watchdog is destroyed.
  std::shared_ptr<State> state_;
};

}  // namespace troupe::actors
