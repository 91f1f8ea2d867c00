#pragma once

#include <functional>

#include "actors/scheduler/blocking_runner.hpp"
#include "actors/system/simulation.hpp"
#include "base/clock.hpp"
#include "base/random.hpp"

namespace troupe::actors {

class SystemCore;

/// Runs the functions of blocking() in a system without threads of its own. Each runs in a timer,
/// between two delays that the Simulation or the seed chooses. So a timeout or the end of the
/// system can come before its effect, or between its effect and its result.
///
/// Not thread-safe. Its timers must not run after it is destroyed.
class SimulatedBlocking final : public BlockingRunner {
 public:
  explicit SimulatedBlocking(SystemCore& system);

  [[nodiscard]] bool start(Work work) override;
  void close() override { is_closed_ = true; }

 private:
  [[nodiscard]] BlockingDelays choose_delays(base::Duration time_left);
  [[nodiscard]] base::Duration up_to(base::Duration most);
  void run_after(base::Duration delay, std::function<void()> function);

  SystemCore& system_;
  base::Random random_;
  bool is_closed_ = false;
};

}  // namespace troupe::actors
