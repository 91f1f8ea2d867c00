#pragma once

#include <string>

#include "store/copy/store_copy.hpp"
#include "store/log.hpp"

namespace troupe::store {

/// Reads the store in a folder, also while nodes use it. Their saves may wait for a moment at the
/// beginning. `not_found`: there is no store.
[[nodiscard]] base::Result<void> export_folder(const std::string& folder, StateMachine& names,
                                               StoreVisitor& visitor);

}  // namespace troupe::store
