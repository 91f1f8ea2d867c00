#include "store/format/folder_upgrade.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <fstream>

#include "store/local_folder.hpp"
#include "store/process_lock.hpp"

namespace troupe::store {

namespace {

bool sync_path(const std::string& path) {
  const auto file =
      static_cast<int>(TEMP_FAILURE_RETRY(::open(path.c_str(), O_RDONLY | O_CLOEXEC)));
  if (file < 0) {
    return false;
  }
  const bool is_synced = TEMP_FAILURE_RETRY(::fsync(file)) == 0;
  ::close(file);
  return is_synced;
}

}  // namespace

base::Result<void> upgrade_once(const FolderUpgrade& upgrade) {
  const std::string marker = upgrade.folder + "/" + upgrade.marker;
  std::error_code ignored;  // taking the lock fails for the same reason
  if (std::filesystem::exists(marker, ignored)) {
    return {};
  }
  const auto lock = ProcessLock::wait_for(upgrade.folder + "/upgrade.owner");
  if (!lock) {
    return lock.error();
  }
  if (std::filesystem::exists(marker, ignored)) {
    return {};
  }
  if (auto done = upgrade.steps(); !done) {
    return done;
  }
  const std::string draft = marker + ".new";
  if (!(std::ofstream{draft} << upgrade.text << std::flush) || !sync_path(draft) ||
      std::rename(draft.c_str(), marker.c_str()) != 0 || !sync_path(upgrade.folder)) {
    return system_error(marker);
  }
  return {};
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

}  // namespace troupe::store
