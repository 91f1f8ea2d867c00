#pragma once

#include <fstream>
#include <string>

#include "base/errors.hpp"

namespace troupe::cli {

/// A private file that gets its name when it is whole and on the disk. So a failed export leaves
/// the backup before it as it is. A pipe or a device is written directly. Not thread-safe.
class ExportFile {
 public:
  ExportFile() = default;
  ~ExportFile();
  ExportFile(const ExportFile&) = delete;
  ExportFile& operator=(const ExportFile&) = delete;

  base::Result<void> open(const std::string& path);
  [[nodiscard]] std::ostream& stream() { return stream_; }
  base::Result<void> finish();

 private:
  std::string path_;
  std::string draft_;
  std::ofstream stream_;
};

}  // namespace troupe::cli
