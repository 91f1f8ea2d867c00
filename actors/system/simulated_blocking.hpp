#pragma once

#include <memory>

#include "actors/scheduler/blocking_runner.hpp"

namespace troupe::actors {

class SystemCore;

/// Runs the functions of blocking() in a system without threads of its own. Each runs in a timer,
/// between two delays that the Simulation or the seed chooses. So a timeout or the end of the
/// system can come before its effect, or between its effect and its result.
///
/// Not thread-safe. Its timers must not run after it is destroyed.
[[nodiscard]] std::unique_ptr<BlockingRunner> simulated_blocking(SystemCore& system);

}  // namespace troupe::actors
