#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/scheduler/step_scheduler.hpp"
#include "base/clock.hpp"
#include "base/random.hpp"
#include "store/testing/simulated_store.hpp"

namespace troupe::testing {

/// One simulated process: an actor system and its connection to the database. Destroying it is the
/// process's death.
struct Process {
  Process(store::testing::SimulatedDatabase& database, base::ManualClock& clock, std::uint64_t seed)
      : scheduler(base::Random{seed}),
        system({.seed = seed, .own_threads = false}, clock, scheduler),
        store(database, clock, base::Random{seed + 1}) {}

  /// Starts the holder of a name, as a node would.
  template <class A, class... Args>
  actors::ActorRef<A> spawn(const std::string& name, std::uint64_t epoch, Args... args) {
    return system
        .spawn<A>({.name = name,
                   .idle = base::Duration::max(),
                   .store = &store.store(),
                   .epoch = epoch},
                  std::move(args)...)
        .value();
  }

  actors::StepScheduler scheduler;
  actors::ActorSystem system;
  store::testing::SimulatedStore store;
};

/// Simulated processes on one clock that share a database.
struct Processes {
  explicit Processes(std::uint64_t seed = 1) : random(seed), database(random.split()) {}

  [[nodiscard]] std::unique_ptr<Process> start() {
    return std::make_unique<Process>(database, clock, random.below(1'000'000));
  }

  /// Runs the processes, of which some may be null, for this time.
  template <class... All>
  void run_for(base::Duration time, const All&... all) {
    run_for(time, std::vector<Process*>{all.get()...});
  }
  void run_for(base::Duration time, std::vector<Process*> all) {
    std::erase(all, nullptr);
    const auto run = [this](Process* each) {
      each->system.timers().run_due(clock.now());
      each->store.run_until(clock.now());
      (void)each->scheduler.run_until_idle(1'000'000);
    };
    const base::TimePoint end = clock.now() + time;
    base::TimePoint next;
    do {
      std::ranges::for_each(all, run);
      next = end;
      for (Process* each : all) {
        next = std::min({next, each->system.timers().next_due(), each->store.next_event()});
      }
      clock.set(std::max(next, clock.now()));
    } while (next < end);
    std::ranges::for_each(all, run);
  }

  base::Random random;
  base::ManualClock clock;
  store::testing::SimulatedDatabase database;
};

}  // namespace troupe::testing
