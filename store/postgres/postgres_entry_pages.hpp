#pragma once

#include <span>

#include "store/postgres/postgres_connection.hpp"
#include "store/state_table.hpp"

namespace troupe::store {

/// For PostgresConnection::keep_plan().
extern const char* const read_entry_pages_sql;

/// StateTable::read_many_entries() with one statement. The server sends no value that a page leaves
/// out, and the fields of a state only once. Throws PostgresError.
[[nodiscard]] StateTable::EntryPages read_entry_pages(
    PostgresConnection& connection, std::span<const StateStore::EntryQuery> queries);

}  // namespace troupe::store
