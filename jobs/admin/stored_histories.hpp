#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "actors/state/failure_note.hpp"
#include "jobs/admin/stored_values.hpp"

// Reads the histories of pools from the store, and wakes none. `store` outlives the coroutines.

namespace troupe::node {

struct HistoryQuery {
  std::string receiver{};  ///< see control::WorkFilter
  std::vector<actors::FailureNote::Shelf> shelves{};
  std::string after{};  ///< the order of a note
  std::size_t count = 100;
};
struct HistoryNote {
  std::string order;  ///< see HistoryActor::Place
  actors::FailureNote content;
};
struct HistoryPage {
  std::vector<HistoryNote> notes{};  ///< the latest first, also some for other receivers
  bool has_more = false;
  /// The end of the latest note that a history has dropped for its bound. 0: there is none.
  std::int64_t dropped_ms = 0;
  std::int64_t dropped_job_ms = 0;  ///< the same without the notes of batches
};

[[nodiscard]] actors::Task<base::Result<HistoryPage>> read_histories(const StoredValues& store,
                                                                     HistoryQuery query);
/// For a job of Actor::deliver().
[[nodiscard]] actors::Task<base::Result<std::optional<actors::FailureNote>>> find_in_histories(
    const StoredValues& store, std::string id);

}  // namespace troupe::node
