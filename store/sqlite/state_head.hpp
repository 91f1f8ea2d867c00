#pragma once

#include <cstdint>
#include <tuple>

#include "store/state_table.hpp"

namespace troupe::store {

/// A file's row for a name, without the fields. The default stands for a missing row.
struct StateHead {
  std::uint64_t row = 0;         ///< SQLite's rowid
  std::uint64_t holder = 0;      ///< the highest epoch that has begun to open the name here
  std::uint64_t epoch = 0;       ///< of the holder that has the state
  std::uint64_t generation = 0;  ///< grows when the state is erased or set, and at the next open
  bool is_erased = false;        ///< or set: saves are refused until the name is opened
  std::uint64_t version = 0;
  base::WallTime due = StateStore::never_due;
  std::uint64_t entries = 0;   ///< how many have rows
  std::uint64_t checksum = 0;  ///< of the fields
  std::uint64_t bytes = 0;     ///< of the fields

  [[nodiscard]] bool has_state() const { return version > 0; }
  [[nodiscard]] bool is_tombstone() const { return is_erased && version == 0; }
  /// A holder has begun to open the name, and the row has nothing else.
  [[nodiscard]] bool is_bare_claim() const { return row != 0 && rank() == StateHead{}.rank(); }
  /// Of the rows of several files, the one with the highest rank counts.
  [[nodiscard]] std::tuple<std::uint64_t, std::uint64_t, bool, std::uint64_t> rank() const {
    return {epoch, generation, is_erased, version};
  }
};

}  // namespace troupe::store
