#pragma once

#include "registry/names/store_state.hpp"

namespace troupe::registry {

/// What the log of a store keeps.
struct LogEntry {
  base::NodeId life;
  StoreRequest request;
  /// The database has lost commits. Of `request`, only `boot` and `epoch_min` count.
  bool reports_loss = false;
  TROUPE_MESSAGE(LogEntry, life, request, reports_loss)
};

/// Returns false, and changes nothing, if the bytes are no LogEntry.
inline bool apply_log_entry(StoreState& state, base::ByteView bytes) {
  const auto entry = base::from_wire<LogEntry>(bytes);
  if (entry && entry->reports_loss) {
    state.raise_epochs(entry->request.epoch_min, entry->request.boot);
  } else if (entry) {
    state.apply(entry->life, entry->request);
  }
  return entry.ok();
}

}  // namespace troupe::registry
