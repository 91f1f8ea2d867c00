#pragma once

#include <string>
#include <vector>

#include "cluster-tests/all-features/history.hpp"

namespace troupe::all_features {

struct AuditOptions {
  /// No node was killed, frozen or cut off. Then tells, timers and open handlers are safe, too.
  bool is_gentle = false;
  /// How many handlers an old holder may have begun at the moment when it was frozen.
  int late_handlers_max = 0;
  /// A calendar has stepped, which may have ended a pause early.
  bool had_wrong_calendar = false;
};

/// Checks each message of a history. Returns the broken promises, with one example of each.
[[nodiscard]] std::vector<std::string> audit(const std::vector<Event>& events,
                                             AuditOptions options);

}  // namespace troupe::all_features
