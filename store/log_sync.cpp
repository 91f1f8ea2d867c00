#include "store/log_sync.hpp"

#include <utility>

#include "base/log.hpp"
#include "base/thread_name.hpp"

namespace troupe::store {

LogSync::LogSync(std::string mark, OnFileSynced on_file_synced)
    : on_file_synced_(std::move(on_file_synced)),
      mark_(std::move(mark)),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

void LogSync::note(const std::shared_ptr<LogFile>& file, ProgressMark::Point last,
                   Log::Synced done) {
  base::MutexLock lock(mutex_);
  // A file begins with all that the earlier ones had, so its sync serves their waiters too.
  file_ = file;
  last_ = last;
  if (done) {
    waiting_.push_back(std::move(done));
    changed_.notify_one();
  }
}

base::Result<void> LogSync::sync_now(LogFile& file, ProgressMark::Point last) {
  base::Result<void> synced = sync_and_mark(file, last);
  if (!synced) {
    base::log(base::LogLevel::error, "store", "names cannot be synced, and are written anew: {}",
              synced.error().text());
  } else if (synced_file_.exchange(last.file) != last.file) {
    on_file_synced_(last.file);
  }
  return synced;
}

base::Result<void> LogSync::sync_and_mark(LogFile& file, ProgressMark::Point last) {
  base::MutexLock lock(syncing_);
  base::Result<void> synced = file.sync();
  if (!synced) {
    // At once, because this process may be killed, and Linux does not tell the failure to one that
    // opens the file later. If the seal cannot be written either, SharedLog::read() tries again.
    (void)file.append(EntryKind::sealed, {});
  } else if (mark_.read() < last) {
    mark_.write(last);
  }
  return synced;
}

void LogSync::run(const std::stop_token& stop) {
  base::name_this_thread("log-sync");
  for (bool is_last = false; !is_last;) {
    ProgressMark::Point last;
    std::shared_ptr<LogFile> file;
    std::vector<Log::Synced> waiting;
    {
      base::MutexLock lock(mutex_);
      changed_.wait_for(lock, stop, std::chrono::seconds{1},
                        [this]() TROUPE_REQUIRES(mutex_) { return !waiting_.empty(); });
      is_last = stop.stop_requested();
      last = last_;
      file = std::exchange(file_, nullptr);
      waiting.swap(waiting_);
    }
    if (file) {
      const base::Result<void> synced = sync_now(*file, last);
      for (const Log::Synced& done : waiting) {
        done(synced);
      }
    }
  }
}

}  // namespace troupe::store
