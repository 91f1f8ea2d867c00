#pragma once

#include <string>

#include "actors/rules/exit_reason.hpp"
#include "actors/rules/supervision.hpp"
#include "base/ids.hpp"
#include "base/state_store.hpp"

namespace troupe::actors {

/// How an actor has ended, for the exit hook that decides about the next actor of its name.
struct ExitReport {
  base::ActorId actor{};
  ExitReason reason = ExitReason::stopped;
  std::string text{};
  /// Its state could not be loaded, or its last object threw or stopped before the first message.
  bool has_failed_start = false;
  bool is_start_refused = false;  ///< what that object threw was a Refusal
  bool has_state = false;         ///< in the store, so an actor of its name has run before
  /// It waited for something that starts no actor: a timer, a watch, a topic or a piped reply.
  bool was_waiting = false;
  bool is_handed_over = false;  ///< see ActorSystem::hand_over()
  base::WallTime due = base::StateStore::never_due;
  bool is_outdated = false;  ///< its state could not be opened, because that has a higher epoch
  FailureCause cause = FailureCause::itself;
};

/// What askers hear of a failed start. `text` is empty if the actor stopped itself.
[[nodiscard]] inline std::string failed_start_text(const std::string& name,
                                                   const std::string& text) {
  return "'" + name + "' could not start: " + (text.empty() ? "it stopped in on_start()" : text);
}

}  // namespace troupe::actors
