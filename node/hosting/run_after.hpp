#pragma once

#include <functional>
#include <utility>

#include "actors/actor_system.hpp"

namespace troupe::node {

/// Calls `work` on the thread that runs the timers. In a node that is the cluster thread.
inline void run_after(actors::ActorSystem& system, base::Duration delay,
                      std::function<void()> work) {
  (void)system.timers().add(base::later(system.clock().now(), delay), std::move(work));
}

}  // namespace troupe::node
