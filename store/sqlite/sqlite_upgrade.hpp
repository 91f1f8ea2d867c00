#pragma once

#include <string>

#include "base/errors.hpp"

namespace troupe::store {

/// Brings the folder of a store, with its "names" and "states", to the present format. An empty
/// folder becomes a store of `cluster`. Waits while another process does the same.
///
/// Fails with `version_mismatch` if the format is newer, or a node of format 1 uses the folder.
[[nodiscard]] base::Result<void> upgrade_store_folder(const std::string& folder,
                                                      const std::string& cluster);

/// The same for a folder of states alone.
[[nodiscard]] base::Result<void> upgrade_state_files(const std::string& folder);

/// Whether the store has the present format, and its folders of names and states. Changes nothing.
[[nodiscard]] base::Result<void> check_store_folder(const std::string& folder);

}  // namespace troupe::store
