#pragma once

#include "store/copy/store_copy.hpp"
#include "store/log.hpp"
#include "store/postgres/postgres_place.hpp"

namespace troupe::store {

/// Reads a store in one transaction, which holds up no node. `not_found`: there is no store.
[[nodiscard]] base::Result<void> export_postgres(const PostgresPlace& place, StateMachine& names,
                                                 StoreVisitor& visitor);

}  // namespace troupe::store
