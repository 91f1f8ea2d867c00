#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "store/sqlite/state_folder.hpp"

namespace troupe::store {

/// Removes the rows of ValueRows that no state refers to: those that a save has deleted, those of
/// erased states, and those whose save never came. It goes round and round through each file, so
/// it needs no notes, and a kill only delays it.
///
/// Not thread-safe. Throws as StateFolder does, which must outlive it.
class ValueSweeper {
 public:
  struct Limits {
    std::size_t rows_seen = 0;
    std::size_t bytes_removed = 0;  ///< the last row may exceed it
  };

  ValueSweeper(StateFolder& folder, std::string own_file);

  /// For a row of this process's file. The row stays as long as the receipt lives.
  [[nodiscard]] StateTable::Receipt receipt_for(const ValueReference& reference);
  /// Looks at the next rows. Call it in a transaction of the file, outside a view. Returns whether
  /// it has removed any.
  bool sweep(StateFile& file, Limits limits);

 private:
  /// The newest copy of each name. Empty: its values have to stay for now.
  using Copies = std::map<std::string, std::optional<NewestCopy>>;

  [[nodiscard]] std::optional<NewestCopy> settled_copy(const std::string& name);
  [[nodiscard]] bool is_unused(StateFile& file, const ValueRows::Head& row, Copies& copies);
  void forget_changed(Copies& copies);

  StateFolder& folder_;
  const std::string own_file_;
  std::map<std::uint64_t, std::weak_ptr<const base::Bytes>> receipts_;  ///< by id
  std::map<std::string, std::uint64_t> last_ids_;  ///< by file: sweep() goes on behind it
};

}  // namespace troupe::store
