#include "actors/system/simulated_blocking.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <utility>

#include "actors/scheduler/no_waiting.hpp"
#include "actors/system/simulation.hpp"
#include "actors/system/system_core.hpp"
#include "base/random.hpp"

namespace troupe::actors {

namespace {

/// The kit strikes a node up to 12 ms after a handler. So its faults fall before, between and after
/// two such delays.
constexpr base::Duration blocking_delay_max = std::chrono::milliseconds{4};
/// During faults, one of so many calls outlasts its timeout.
constexpr std::uint64_t late_call_odds = 8;
/// A longer timeout is not reached, because the test would have given up by then.
constexpr base::Duration reached_timeout_max = std::chrono::seconds{30};

class SimulatedBlocking final : public BlockingRunner {
 public:
  explicit SimulatedBlocking(SystemCore& system) : system_(system), random_(system.seed()) {}

  [[nodiscard]] bool start(Work work) override {
    if (is_closed_) {
      return false;
    }
    const BlockingDelays delays = choose_delays(work.time_left);
    run_after(delays.before, [this, delays, work = std::move(work)] {
      const NoWaiting on_the_only_thread;
      work.call();
      run_after(delays.after, work.done);
    });
    return true;
  }

  void close() override { is_closed_ = true; }

 private:
  BlockingDelays choose_delays(base::Duration time_left) {
    const Simulation* const simulation = Simulation::of(system_);
    if (simulation != nullptr) {
      if (const auto chosen = simulation->blocking_delays()) {
        return *chosen;
      }
    }
    // Without faults no call times out, so that a test's result does not depend on its seed.
    const base::Duration most = std::min(blocking_delay_max, time_left / 4);
    BlockingDelays delays{.before = up_to(most), .after = up_to(most)};
    if (simulation != nullptr && simulation->has_faults() && time_left <= reached_timeout_max &&
        random_.below(late_call_odds) == 0) {
      (random_.below(2) == 0 ? delays.before : delays.after) += time_left + up_to(time_left);
    }
    return delays;
  }

  base::Duration up_to(base::Duration most) {
    return base::Duration{random_.below(static_cast<std::uint64_t>(most.count()) + 1)};
  }

  void run_after(base::Duration delay, std::function<void()> function) {
    (void)system_.timers().add(base::later(system_.clock().now(), delay),
                               [this, function = std::move(function)] {
                                 if (!is_closed_) {  // a node that has ended runs nothing
                                   function();
                                 }
                               });
  }

  SystemCore& system_;
  base::Random random_;
  bool is_closed_ = false;
};

}  // namespace

std::unique_ptr<BlockingRunner> simulated_blocking(SystemCore& system) {
  return std::make_unique<SimulatedBlocking>(system);
}

}  // namespace troupe::actors
