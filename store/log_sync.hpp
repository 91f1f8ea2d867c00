#pragma once

#include <condition_variable>
#include <memory>
#include <string>
#include <thread>

#include "base/mutex.hpp"
#include "store/format/progress_mark.hpp"
#include "store/log_file.hpp"

namespace troupe::store {

/// Writes a log's present file to the disk once a second, if something was appended. Thread-safe.
/// Its thread waits for the disk, so that the thread that uses the log does not.
class LogSync {
 public:
  /// `mark` is the path of a ProgressMark, which tells how far it has got.
  explicit LogSync(std::string mark = {});
  /// Writes what is left.
  ~LogSync();

  /// Something was appended to this file. A whole entry begins at `last`.
  void note(const std::shared_ptr<LogFile>& file, ProgressMark::Point last = {});

 private:
  void run();

  ProgressMark mark_;
  base::Mutex mutex_;
  std::condition_variable_any stopped_;
  std::shared_ptr<LogFile> file_ TROUPE_GUARDED_BY(mutex_);
  ProgressMark::Point last_ TROUPE_GUARDED_BY(mutex_);
  bool is_stopping_ TROUPE_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace troupe::store
