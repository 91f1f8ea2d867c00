#pragma once

#include <string>

#include "store/copy/store_copy.hpp"
#include "store/log.hpp"

namespace troupe::store {

/// Reads the store in a folder, also while nodes use it. Their saves may wait for a moment at the
/// beginning. `not_found`: there is no store. `unavailable`: the disk has failed a read; with
/// `skips_unreadable`, that counts as damage if it concerns states.
[[nodiscard]] base::Result<void> export_folder(const std::string& folder, StateMachine& names,
                                               StoreVisitor& visitor,
                                               bool skips_unreadable = false);

}  // namespace troupe::store
