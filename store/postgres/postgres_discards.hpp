#pragma once

#include <string>
#include <string_view>

#include "store/postgres/postgres_connection.hpp"

// To delete a gigabyte takes the server seconds. So a commit only discards large entries: it gives
// their rows a name that no actor can have, and the server leaves their bytes where they are. From
// then on no reader of any release sees them, and their old keys are free. Any node deletes such
// rows later, a few megabytes at a time.

namespace troupe::store {

/// Extends a call of troupe_state_save(), whose ticket is "$1,". It first discards the large
/// entries of the states that the call removes, and the large values that it deletes.
[[nodiscard]] std::string discarding_before_save(std::string_view sql);
/// The same for a call of troupe_state_replace() that erases.
[[nodiscard]] std::string discarding_before_erasure(std::string_view sql);

// These throw PostgresError.

[[nodiscard]] bool has_discarded_entries(PostgresConnection& connection);
/// Returns whether it has deleted any.
bool delete_some_discarded_entries(PostgresConnection& connection);

}  // namespace troupe::store
