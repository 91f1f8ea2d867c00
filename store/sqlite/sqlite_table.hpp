#pragma once

#include <memory>
#include <string>

#include "store/state_table.hpp"

namespace troupe::store {

/// States in SQLite files of one folder, for all processes of a machine. Each process writes a file
/// of its own, because a process that is frozen while it writes locks its file for the others.
/// Everybody reads all files. Of several rows for a name, the one with the highest epoch counts.
/// The file of a dead process goes to the next process that is started, with what is in it.
///
/// Upgrades files of format 1; see sqlite_upgrade.hpp.
/// Fails if the folder is missing or on a network file system.
[[nodiscard]] base::Result<std::unique_ptr<StateTable>> open_sqlite_table(
    const std::string& folder);

}  // namespace troupe::store
