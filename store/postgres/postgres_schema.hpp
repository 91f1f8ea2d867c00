#pragma once

#include <cstdint>
#include <optional>

#include "store/postgres/postgres_connection.hpp"

namespace troupe::store {

struct PostgresIdentity {
  std::uint64_t number = 0;   ///< random
  std::uint64_t founded = 0;  ///< microseconds since 1970
  bool is_new = false;        ///< this call has founded the store
};

/// Changes nothing. Empty unless the schema has a complete store of the present format. Throws
/// PostgresError, also if the format is newer or the store belongs to another cluster.
[[nodiscard]] std::optional<PostgresIdentity> find_store(PostgresConnection& connection);

/// Makes the tables of a store, or upgrades them from format 1, in one transaction. Only reads if
/// nothing is missing. Any number of processes may call it at once.
///
/// Throws as find_store() does, and if a node of format 1 uses the tables, or the place asks for
/// another identity.
PostgresIdentity prepare_schema(PostgresConnection& connection);

/// Makes the tables of a new store, and leaves the transaction open. False if there are some.
[[nodiscard]] bool begin_new_store(PostgresConnection& connection);

}  // namespace troupe::store
