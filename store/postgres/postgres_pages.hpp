#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "store/postgres/postgres_connection.hpp"
#include "store/state_table.hpp"

// Reads states and entries in pages, and verifies them. Those that ask the server throw
// PostgresError.
namespace troupe::store {

inline constexpr std::size_t page_rows_max = 2'000;

/// Of a row that begins with name, version, fields, due, checksum and packed. checked_state()
/// leaves the packed entries out, so their damage does not hide the fields.
[[nodiscard]] base::Result<State> checked_state(const PostgresRows& rows, int row);
[[nodiscard]] base::Result<base::Bytes> checked_packed(const PostgresRows& rows, int row);
[[nodiscard]] base::Result<State> checked_state_with_packed(const PostgresRows& rows, int row);

/// Gets such a row, with the epoch and the length of the fields behind it. Returns whether to go
/// on.
using VisitRow = std::function<bool(const PostgresRows& rows, int row)>;
/// Goes through the names with the query's prefix in order, beginning with `from`. Each statement
/// fetches at most `count_max` rows or some megabytes, and locks nothing.
void visit_state_rows(PostgresConnection& connection, std::string from,
                      const StateStore::PageQuery& query, const VisitRow& visit);
/// As StateTable::list_page(), list_due() and list_expired().
[[nodiscard]] base::Result<StateStore::Page> list_page_of(PostgresConnection& connection,
                                                          const StateStore::PageQuery& query);
[[nodiscard]] std::vector<StateStore::Due> list_due_states(PostgresConnection& connection,
                                                           const StateStore::DueQuery& query);
[[nodiscard]] StateTable::ExpiredStates list_expired_states(PostgresConnection& connection,
                                                            const StateStore::DueQuery& query);

/// For PostgresConnection::keep_plan().
extern const char* const read_entry_pages_sql;

/// StateTable::read_many_entries() with one statement. The server sends no value that a page leaves
/// out, and the fields of a state only once.
[[nodiscard]] StateTable::EntryPages read_entry_pages(
    PostgresConnection& connection, std::span<const StateStore::EntryQuery> queries);

}  // namespace troupe::store
