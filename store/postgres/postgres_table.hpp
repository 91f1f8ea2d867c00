#pragma once

#include <memory>

#include "store/postgres/postgres_place.hpp"
#include "store/state_table.hpp"

namespace troupe::store {

/// States in a PostgreSQL database that all machines share. Connects at the first request, and anew
/// after an error. Once the database has lost a commit of this table, the table refuses all epochs
/// that it has opened before. It shares the place's `choice` with the log of its process.
[[nodiscard]] std::unique_ptr<StateTable> make_postgres_table(PostgresPlace place);

}  // namespace troupe::store
