#include "cli/store/export_file.hpp"

#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "store/local_folder.hpp"

namespace troupe::cli {

ExportFile::~ExportFile() {
  if (!draft_.empty()) {
    ::unlink(draft_.c_str());
  }
}

base::Result<void> ExportFile::open(const std::string& path) {
  std::error_code error;
  const auto target = std::filesystem::canonical(path, error);  // a link stays a link
  path_ = error ? path : target.string();
  if (!std::filesystem::exists(path, error) || std::filesystem::is_regular_file(path, error)) {
    std::string draft = path_ + ".partXXXXXX";
    const int file = ::mkstemp(draft.data());
    if (file < 0) {
      return store::system_error(path);
    }
    ::close(file);
    draft_ = draft;
  }
  stream_.open(draft_.empty() ? path : draft_, std::ios::binary);
  return stream_ ? base::Result<void>{} : store::system_error(path);
}

base::Result<void> ExportFile::finish() {
  stream_.close();
  if (!stream_) {
    return store::system_error(path_);
  }
  if (draft_.empty()) {
    return {};
  }
  if (auto synced = store::sync_path(draft_); !synced) {
    return synced;
  }
  if (std::rename(draft_.c_str(), path_.c_str()) != 0) {
    return store::system_error(path_);
  }
  draft_.clear();
  return store::sync_folder_of(path_);
}

}  // namespace troupe::cli
