#pragma once

#include <bitset>
#include <cstdint>
#include <string>
#include <unordered_map>

#include "store/sqlite/sqlite_connection.hpp"

namespace troupe::store {

/// The table `claim` of one file: for each slot, the highest holder that any of its rows ever had.
/// It changes rarely, and spares most saves a look at the rows of other files. Slots of several
/// patterns may share a row; that only costs such looks.
///
/// Not thread-safe. Destroy it after a transaction has failed.
class SlotClaims {
 public:
  explicit SlotClaims(SqliteConnection& connection) : connection_(connection) {}

  void create_table();
  /// Call it in the transaction that writes the row.
  void note(const std::string& name, std::uint64_t holder);
  /// Reads what has changed.
  void refresh();
  /// These two are as of the last refresh().
  [[nodiscard]] const std::bitset<256>& slots() const { return slots_; }
  [[nodiscard]] bool may_have_holder_from(const std::string& name, std::uint64_t epoch) const;

 private:
  SqliteConnection& connection_;
  std::unordered_map<std::uint64_t, std::uint64_t> holders_;
  std::bitset<256> slots_;  ///< of all names that the file ever had
  std::uint64_t last_change_ = 0;
};

}  // namespace troupe::store
