#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "store/postgres/postgres_connection.hpp"
#include "store/state_table.hpp"

namespace troupe::store {

/// What follows the table's name in the statement that makes the index troupe_entry_queue. An index
/// over `value` would cost all entries their updates in place.
inline constexpr const char* mark_index_columns = "(key, name) WHERE substr(key, 1, 6)='queue/'";

/// Reads the marks, and builds their index in a store of an earlier release. No request waits for
/// that, and all answers are right without it.
///
/// Not thread-safe. The connection must outlive it.
class PostgresMarks {
 public:
  explicit PostgresMarks(PostgresConnection& connection) : connection_(connection) {}

  /// See StateTable. These two throw PostgresError.
  void count(StateTable::MarkCount& so_far);
  [[nodiscard]] base::MarkPage list(const base::MarkQuery& query);
  /// Goes on with the index, if a count has missed it. Call it about each second.
  void tidy();

 private:
  /// Empty if the index serves.
  [[nodiscard]] std::string why_no_index();
  void begin_to_build();
  [[nodiscard]] std::string in_schema(const char* name) const;
  [[nodiscard]] std::string create_statement() const;
  [[nodiscard]] std::string drop_statement() const;

  PostgresConnection& connection_;
  std::optional<PostgresConnection> builder_;  ///< while a statement is under way
  bool wants_to_build_ = false;
  std::uint32_t tidies_to_skip_ = 0;
  std::string failure_;  ///< of the last attempt to build
};

}  // namespace troupe::store
