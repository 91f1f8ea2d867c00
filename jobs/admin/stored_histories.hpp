#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "actors/state/failure_note.hpp"
#include "jobs/admin/stored_values.hpp"

namespace troupe::node {

/// Reads the histories of pools from the store, and wakes none. Belongs to one coroutine.
class StoredHistories {
 public:
  struct Query {
    std::string receiver{};  ///< see control::WorkFilter
    std::vector<actors::FailureNote::Shelf> shelves{};
    std::string after{};  ///< the order of a note
    std::size_t count = 100;
  };
  struct Note {
    std::string order;  ///< see HistoryActor::Place
    actors::FailureNote content;
  };
  struct Page {
    std::vector<Note> notes{};  ///< the latest first, also some for other receivers
    bool has_more = false;
    /// The end of the latest note that a history has dropped for its bound. 0: there is none.
    std::int64_t dropped_ms = 0;
    std::int64_t dropped_job_ms = 0;  ///< the same without the notes of batches
  };

  /// `store` outlives it.
  explicit StoredHistories(const StoredValues& store) : store_(store) {}

  [[nodiscard]] actors::Task<base::Result<Page>> read(Query query) const;
  /// For a job of Actor::deliver().
  [[nodiscard]] actors::Task<base::Result<std::optional<actors::FailureNote>>> find(
      std::string id) const;

 private:
  [[nodiscard]] actors::Task<base::Result<std::vector<base::StateStore::Row>>> list() const;

  const StoredValues& store_;
};

}  // namespace troupe::node
