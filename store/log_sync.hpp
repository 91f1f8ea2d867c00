#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/mutex.hpp"
#include "store/format/progress_mark.hpp"
#include "store/log.hpp"
#include "store/log_file.hpp"

namespace troupe::store {

/// Writes a log's present file to the disk: once a second if something was appended, and at once
/// if somebody waits. Thread-safe. Its thread waits for the disk, so that the thread that uses the
/// log does not. A file whose sync fails is sealed, so that all processes go on in a new one.
class LogSync {
 public:
  /// Gets the number of a file that is on the disk, once for each.
  using OnFileSynced = std::function<void(std::uint64_t number)>;

  /// `mark` is the path of a ProgressMark, which tells how far it has got.
  LogSync(std::string mark, OnFileSynced on_file_synced);

  /// Something was appended to this file. A whole entry begins at `last`. With `done`, the sync
  /// begins at once. Those that come during a sync share the next one.
  void note(const std::shared_ptr<LogFile>& file, ProgressMark::Point last,
            Log::Synced done = nullptr);
  /// Syncs on the caller's thread.
  base::Result<void> sync_now(LogFile& file, ProgressMark::Point last);

 private:
  void run(const std::stop_token& stop);
  base::Result<void> sync_and_mark(LogFile& file, ProgressMark::Point last);

  const OnFileSynced on_file_synced_;
  std::atomic<std::uint64_t> synced_file_{0};
  base::Mutex syncing_;
  ProgressMark mark_ TROUPE_GUARDED_BY(syncing_);
  base::Mutex mutex_;
  std::condition_variable_any changed_;
  std::shared_ptr<LogFile> file_ TROUPE_GUARDED_BY(mutex_);
  ProgressMark::Point last_ TROUPE_GUARDED_BY(mutex_);
  std::vector<Log::Synced> waiting_ TROUPE_GUARDED_BY(mutex_);
  std::jthread thread_;  ///< writes what is left before it ends
};

}  // namespace troupe::store
