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

/// The same for work that only tidies up, or repeats for ever; see Timers::set_slack().
inline void run_lazily(actors::ActorSystem& system, base::Duration delay,
                       std::function<void()> work) {
  system.timers().set_slack(system.timers().add(system.clock().now() + delay, std::move(work)));
}

}  // namespace troupe::node
