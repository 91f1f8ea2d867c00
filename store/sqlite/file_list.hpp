#pragma once

#include <set>
#include <string>

/// Which files of states belong to a folder. Its file "files" has a line for each. A file is listed
/// after it was made and before its first commit. Functions that write throw SqliteError.
namespace troupe::store {

[[nodiscard]] std::string state_file_path(const std::string& folder, int number);
[[nodiscard]] std::string file_list_path(const std::string& folder);
/// The process that has this lock may write the file of states.
[[nodiscard]] std::string owner_lock_path(const std::string& file);

[[nodiscard]] std::set<std::string> listed_state_files(const std::string& folder);
/// The paths of all files that are called state.NUMBER.db, listed or not.
[[nodiscard]] std::set<std::string> present_state_files(const std::string& folder);
/// As a mistyped command of `sqlite3` leaves it.
[[nodiscard]] bool is_empty_file(const std::string& file);

/// Makes and lists the file, unless it is listed or has been used.
void prepare_state_file(const std::string& folder, int number);

}  // namespace troupe::store
