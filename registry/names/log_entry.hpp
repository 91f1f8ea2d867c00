#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "registry/names/store_state.hpp"

namespace troupe::registry {

/// What the log of a store keeps.
struct LogEntry {
  base::NodeId life;
  StoreRequest request;
  /// The database has lost commits. Of `request`, only `boot` and `epoch_min` count. With an
  /// earlier `boot` than the store's, it only raises the epochs.
  bool reports_loss = false;
  std::optional<LostCommits> span{};  ///< of that loss; none in a log of 0.5.0
  /// The new server of the database on which this incarnation has checked its commits.
  std::optional<std::uint64_t> checked{};
  TROUPE_MESSAGE(LogEntry, life, request, reports_loss, span, checked)
};

inline void apply_log_entry(StoreState& state, const LogEntry& entry) {
  if (!entry.reports_loss) {
    state.apply(entry.life, entry.request);
    return;
  }
  const StoreRequest& request = entry.request;
  if (request.boot >= state.boot()) {
    // Epochs follow the microseconds since 1970.
    const base::WallTime reported{std::chrono::microseconds{request.epoch_min}};
    state.note_loss(entry.span.value_or(LostCommits{.before = reported}));
  }
  state.raise_epochs(request.epoch_min, request.boot);
}

/// Returns false, and changes nothing, if the bytes are no LogEntry.
inline bool apply_log_entry(StoreState& state, base::ByteView bytes) {
  const auto entry = base::from_wire<LogEntry>(bytes);
  if (entry) {
    apply_log_entry(state, *entry);
  }
  return entry.ok();
}

}  // namespace troupe::registry
