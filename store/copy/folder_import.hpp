#pragma once

#include <memory>
#include <string>

#include "store/copy/store_copy.hpp"

namespace troupe::store {

/// Builds a store beside the folder, and renames it in the end. The next import removes what a
/// killed one has left. `refused`: the folder is not empty, or another import fills it.
[[nodiscard]] base::Result<std::unique_ptr<StoreBuilder>> import_into_folder(
    const std::string& folder, const std::string& cluster);

}  // namespace troupe::store
