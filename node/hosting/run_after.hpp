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

/// The same for a look that repeats for ever; see Timers::mark_as_poll().
inline void poll_after(actors::ActorSystem& system, base::Duration delay,
                       std::function<void()> look) {
  system.timers().mark_as_poll(system.timers().add(system.clock().now() + delay, std::move(look)));
}

}  // namespace troupe::node
