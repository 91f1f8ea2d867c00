#pragma once

#include <functional>
#include <string>

#include "base/errors.hpp"

namespace troupe::store {

/// A change of a folder that several processes may want at once, and that a kill may interrupt.
struct FolderUpgrade {
  std::string folder;
  std::string marker;  ///< a file below the folder; it appears when all steps are on the disk
  std::string text;    ///< of that file
  /// One process at a time runs them. They must be able to go on from any of their own states.
  std::function<base::Result<void>()> steps;
};

/// Does nothing if the marker exists. Waits while another process upgrades the folder.
[[nodiscard]] base::Result<void> upgrade_once(const FolderUpgrade& upgrade);

/// Whether a living process has locked a file "*.lock" of the folder.
[[nodiscard]] bool has_living_owner(const std::string& folder);

/// Whether a node or an import has written names into the store in this folder.
[[nodiscard]] bool has_names(const std::string& folder);

}  // namespace troupe::store
