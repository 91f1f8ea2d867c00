#pragma once

#include "cluster-tests/all-features/history.hpp"
#include "node/node.hpp"

/// Schedules. A chime strikes each minute once it is wound. It sleeps in between, and sets its
/// schedule again at each start.
namespace troupe::all_features {

/// For "chime/ID".
struct WindChime {
  bool strikes_once = false;  ///< its first strike cancels the schedule
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(WindChime, strikes_once)
};
/// Has a chime write what it has stored into the history: "wound" and each "struck", with the
/// seconds since 1970 as their text.
struct ShowChime {
  TROUPE_MESSAGE(ShowChime)
};

[[nodiscard]] inline Id seconds_of(base::WallTime time) {
  return time.time_since_epoch() / std::chrono::seconds{1};
}

void host_chimes(node::Node& node, History& history, const actors::SpawnOptions& options);

}  // namespace troupe::all_features
