#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "store/sqlite/state_folder.hpp"

namespace troupe::store {

/// Reads the marks of all files as one index, without those of outdated copies.
///
/// Lives within one StateFolder::view(), and throws as that does.
class FolderMarks {
 public:
  explicit FolderMarks(StateFolder& folder);

  /// See StateTable.
  void count(StateTable::MarkCount& so_far);
  [[nodiscard]] base::MarkPage list(const base::MarkQuery& query);

 private:
  /// Returns whether to go on.
  using Visit = std::function<bool(std::string_view key, std::string_view sender)>;

  void visit_after(const base::MarkRow& after, const Visit& visit);
  [[nodiscard]] bool is_outdated(const StateFile& file, std::string_view sender);

  StateFolder& folder_;
  /// Only these names have copies in several files, unless there are too many to hold.
  std::set<std::string, std::less<>> stale_names_;
  bool knows_all_stale_ = true;
};

}  // namespace troupe::store
