#pragma once

#include <functional>
#include <string>

#include "store/copy/store_copy.hpp"
#include "store/log.hpp"
#include "store/postgres/postgres_place.hpp"

namespace troupe::store {

/// Reads a store in one transaction, which holds up no node. `not_found`: there is no store.
/// Without a primary it reads a standby, and calls `warn` first.
[[nodiscard]] base::Result<void> export_postgres(
    PostgresPlace place, StateMachine& names, StoreVisitor& visitor,
    const std::function<void(const std::string&)>& warn = nullptr);

}  // namespace troupe::store
