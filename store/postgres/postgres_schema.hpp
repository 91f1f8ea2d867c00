#pragma once

#include "store/postgres/postgres_connection.hpp"

namespace troupe::store {

/// Makes the tables of a store, or upgrades them from format 1, in one transaction. Only reads if
/// nothing is missing. Any number of processes may call it at once.
///
/// Throws PostgresError, also if the format is newer or a node of format 1 uses the tables.
void prepare_schema(PostgresConnection& connection);

}  // namespace troupe::store
