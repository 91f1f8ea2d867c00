#pragma once

#include <optional>
#include <string>

#include "store/postgres/postgres_connection.hpp"

namespace troupe::store {

/// PostgresError::code if a place does not lead to the store with its identity.
inline constexpr const char* other_store_code = "TR002";

/// Changes nothing. Empty unless the schema has a complete store of the present format. Throws
/// PostgresError, also if the format is newer or the store belongs to another cluster.
[[nodiscard]] std::optional<PostgresIdentity> find_store(PostgresConnection& connection);

/// Makes the tables of a store, or upgrades them from format 1, in one transaction. Only reads if
/// nothing is missing. Any number of processes may call it at once.
///
/// Throws as find_store() does, and if a node of format 1 uses the tables, or the place asks for
/// another identity.
PostgresIdentity prepare_schema(PostgresConnection& connection);

/// What improve_fields() has reached.
struct PostgresFields {
  bool keeps_same = false;  ///< troupe_state_save() takes NULL for the fields that it has
  std::string obstacle;     ///< not empty: why a change has failed that may succeed later
};
/// Lets a store of an earlier release keep equal fields and compress large ones, as far as the
/// server and the role allow it. Nodes of those releases go on as before. It waits for no long
/// transaction, and throws PostgresError only if the connection is lost.
[[nodiscard]] PostgresFields improve_fields(PostgresConnection& connection);

/// Makes the tables of a new store, and leaves the transaction open. False if there are some.
[[nodiscard]] bool begin_new_store(PostgresConnection& connection);

}  // namespace troupe::store
