#pragma once

#include <thread>

#include "base/clock.hpp"

namespace troupe::testing {

/// The work of a handler that keeps its thread. A test never waits for a result with it.
inline void blocking_call(base::Duration time) {
  std::this_thread::sleep_for(time);
}

}  // namespace troupe::testing
