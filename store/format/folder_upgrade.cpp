#include "store/format/folder_upgrade.hpp"

#include <filesystem>

#include "store/local_folder.hpp"
#include "store/process_lock.hpp"

namespace troupe::store {

base::Result<void> upgrade_once(const FolderUpgrade& upgrade) {
  const std::string marker = upgrade.folder + "/" + upgrade.marker;
  std::error_code ignored;  // taking the lock fails for the same reason
  if (std::filesystem::exists(marker, ignored)) {
    return {};
  }
  const auto lock = ProcessLock::take(upgrade.folder + "/upgrade.owner", ProcessLock::IfHeld::wait);
  TROUPE_RETURN_IF_ERROR(lock);
  if (std::filesystem::exists(marker, ignored)) {
    return {};
  }
  TROUPE_RETURN_IF_ERROR(upgrade.steps());
  TROUPE_RETURN_IF_ERROR(sync_path(upgrade.folder));
  return write_file_durably(marker, upgrade.text);
}

bool has_living_owner(const std::string& folder) {
  std::error_code ignored;  // a missing folder has no owner
  for (const auto& file : std::filesystem::directory_iterator{folder, ignored}) {
    if (file.path().extension() == ".lock" && !is_owner_dead(file.path().string())) {
      return true;
    }
  }
  return false;
}

bool has_names(const std::string& folder) {
  std::error_code ignored;  // a missing folder has none
  for (const auto& file : std::filesystem::directory_iterator{folder + "/names", ignored}) {
    if (file.file_size(ignored) > 0) {
      return true;
    }
  }
  return false;
}

}  // namespace troupe::store
