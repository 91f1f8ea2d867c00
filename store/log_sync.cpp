#include "store/log_sync.hpp"

#include <utility>

#include "base/log.hpp"

namespace troupe::store {

LogSync::LogSync(std::string mark) : mark_(std::move(mark)), thread_([this] { run(); }) {}

LogSync::~LogSync() {
  {
    base::MutexLock lock(mutex_);
    is_stopping_ = true;
  }
  stopped_.notify_one();
  thread_.join();
}

void LogSync::note(const std::shared_ptr<LogFile>& file, ProgressMark::Point last) {
  base::MutexLock lock(mutex_);
  file_ = file;
  last_ = last;
}

void LogSync::run() {
  for (bool is_last = false; !is_last;) {
    ProgressMark::Point last;
    std::shared_ptr<LogFile> file;
    {
      base::MutexLock lock(mutex_);
      if (!is_stopping_) {
        stopped_.wait_for(lock, std::chrono::seconds{1});
      }
      is_last = is_stopping_;
      last = last_;
      file = std::exchange(file_, nullptr);
    }
    if (file) {
      if (const auto synced = file->sync(); !synced) {
        base::log(base::LogLevel::error, "store", "a power cut now would lose names: {}",
                  synced.error().text());
      } else if (mark_.read() < last) {
        mark_.write(last);
      }
    }
  }
}

}  // namespace troupe::store
