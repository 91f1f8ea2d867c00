#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/expiry_store.hpp"
#include "store/postgres/postgres_connection.hpp"

// The work of base::ExpiryStore in PostgreSQL. It needs no function that 0.3.0 has not installed.

namespace troupe::store {

/// Throws PostgresError.
[[nodiscard]] std::vector<base::ExpiredState> list_expired_rows(
    PostgresConnection& connection, const base::StateStore::DueQuery& query);

/// Returns the number of the removed states. $1 is the ticket of troupe_admit().
extern const char* const remove_unchanged_rows;
/// Those behind the ticket. Leaves out the removals whose epoch is below `epoch_min`.
[[nodiscard]] std::array<std::string, 4> removal_parameters(
    std::span<const base::StateRemoval> removals, std::uint64_t epoch_min);

}  // namespace troupe::store
