#pragma once

#include <stdlib.h>

#include <filesystem>
#include <string>

#include "base/check.hpp"

namespace troupe::store::testing {

/// A place for files in memory, for tests that do not need a disk.
inline std::string fast_folder() {
  std::error_code missing;  // a container has 64 MiB there, which two write-ahead logs fill
  return std::filesystem::space("/dev/shm", missing).available >= 256U << 20U && !missing
             ? "/dev/shm"
             : std::filesystem::temp_directory_path().string();
}

/// An empty folder that is deleted with this object.
class TestFolder {
 public:
  /// Below the folder for temporary files, or below `parent`.
  explicit TestFolder(const std::string& parent = std::filesystem::temp_directory_path().string())
      : path_(parent + "/troupe-store-XXXXXX") {
    TROUPE_CHECK(mkdtemp(path_.data()) != nullptr, "no temporary folder");
  }
  ~TestFolder() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  TestFolder(const TestFolder&) = delete;
  TestFolder& operator=(const TestFolder&) = delete;

  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  std::string path_;
};

}  // namespace troupe::store::testing
