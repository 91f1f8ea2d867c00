#pragma once

#include <memory>

#include "store/copy/store_copy.hpp"
#include "store/postgres/postgres_place.hpp"

namespace troupe::store {

/// Makes and fills the tables in one transaction. A node that starts meanwhile waits for it.
/// `refused`: the schema has a store, or a part of one.
[[nodiscard]] base::Result<std::unique_ptr<StoreBuilder>> import_into_postgres(PostgresPlace place);

}  // namespace troupe::store
