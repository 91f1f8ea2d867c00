#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "store/sqlite/sqlite_connection.hpp"

namespace troupe::store {

/// What the table `entry` has for a key with StateStore::value_prefix. The bytes stay in the file
/// that first had them, so a state moves without them. They would also slow down each search in
/// `entry`: SQLite reads all of a row there to compare its key.
struct ValueReference {
  std::uint64_t id = 0;  ///< 0: the entry is no reference
  std::uint64_t checksum = 0;
  std::string file{};  ///< without its folder

  [[nodiscard]] static ValueReference in(base::ByteView entry);
  [[nodiscard]] base::Bytes entry() const;
};

/// The table `value` of one file. It is created with its first row.
///
/// Not thread-safe. Functions throw SqliteError. The connection must outlive it.
class ValueRows {
 public:
  struct Head {
    std::uint64_t id = 0;
    std::string name;
    std::string key;
    std::uint64_t bytes = 0;
  };

  ValueRows(SqliteConnection& connection, const std::string& path);

  /// Commit it before its reference is written. Another file may copy a reference that a power cut
  /// still takes back, and must then find the value.
  [[nodiscard]] ValueReference add(const std::string& name, const std::string& key,
                                   base::ByteView value);
  void remove(std::uint64_t id);
  /// Lets this connection add rows, and lets `PRAGMA quick_check` accept them.
  void accept_rows();

  /// Empty if the row is missing, or does not match the checksum.
  [[nodiscard]] std::optional<base::Bytes> read(const std::string& name, const std::string& key,
                                                const ValueReference& reference);
  /// In the order of their ids.
  [[nodiscard]] std::vector<Head> heads_after(std::uint64_t id, std::size_t count_max);
  [[nodiscard]] bool is_empty() { return heads_after(0, 1).empty(); }
  [[nodiscard]] const std::string& file() const { return file_; }

 private:
  [[nodiscard]] bool has_table();

  SqliteConnection& connection_;
  const std::string file_;
  bool accepts_rows_ = false;
};

}  // namespace troupe::store
