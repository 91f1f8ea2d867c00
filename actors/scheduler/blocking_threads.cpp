#include "actors/scheduler/blocking_threads.hpp"

#include <algorithm>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <list>
#include <memory>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>

#include "base/mutex.hpp"
#include "base/thread_name.hpp"

namespace troupe::actors {

class BlockingThreads::Shared : public std::enable_shared_from_this<Shared> {
 public:
  explicit Shared(base::Duration idle_time) : idle_max_(idle_time) {}

  bool start(Work& work) {
    const base::MutexLock lock{mutex_};
    if (is_closed_) {
      return false;
    }
    const auto idle = std::ranges::count(threads_, false, &Thread::is_calling);
    if (std::cmp_less_equal(idle, waiting_.size()) && !add_thread()) {
      return false;
    }
    waiting_.push_back(std::move(work));
    changed_.notify_one();
    return true;
  }

  void close() {
    std::list<Thread> threads;
    std::deque<Work> dropped;
    {
      const base::MutexLock lock{mutex_};
      is_closed_ = true;
      threads.swap(threads_);
      dropped.swap(waiting_);
      changed_.notify_all();
    }
    // No thread uses its entry any more. The join also waits for a Work::done that runs.
    for (Thread& each : threads) {
      if (each.is_calling) {
        each.thread.detach();
      } else {
        each.thread.join();
      }
    }
  }

  std::size_t thread_count() const {
    const base::MutexLock lock{mutex_};
    return threads_.size();
  }

 private:
  struct Thread {
    std::thread thread;
    bool is_calling = false;
  };
  using Entry = std::list<Thread>::iterator;

  bool add_thread() TROUPE_REQUIRES(mutex_) {
    const auto entry = threads_.emplace(threads_.end());
    try {
      entry->thread = std::thread{[self = shared_from_this(), entry] { self->run(entry); }};
      return true;
    } catch (const std::system_error&) {
      threads_.erase(entry);
      return false;
    }
  }

  void run(const Entry& self) {
    base::name_this_thread("blocking");
    while (const std::optional<Work> work = take(self)) {
      work->call();
      if (!end_call(self)) {
        return;
      }
      work->done();
    }
  }

  /// Empty if the thread is to end.
  std::optional<Work> take(const Entry& self) {
    const base::MutexLock lock{mutex_};
    bool is_in_time = true;
    while (waiting_.empty() && !is_closed_ && is_in_time) {
      is_in_time = changed_.wait_for(mutex_, idle_max_) == std::cv_status::no_timeout;
    }
    if (is_closed_) {
      return std::nullopt;
    }
    if (waiting_.empty()) {
      self->thread.detach();  // nobody else is awake to join it
      threads_.erase(self);
      return std::nullopt;
    }
    self->is_calling = true;
    Work work = std::move(waiting_.front());
    waiting_.pop_front();
    return work;
  }

  /// Returns false if close() has left the thread behind: its owner may be gone.
  bool end_call(const Entry& self) {
    const base::MutexLock lock{mutex_};
    if (!is_closed_) {
      self->is_calling = false;
    }
    return !is_closed_;
  }

  const base::Duration idle_max_;
  mutable base::Mutex mutex_;
  std::condition_variable_any changed_;
  std::list<Thread> threads_ TROUPE_GUARDED_BY(mutex_);
  /// There is a thread for each of them that is in no call.
  std::deque<Work> waiting_ TROUPE_GUARDED_BY(mutex_);
  bool is_closed_ TROUPE_GUARDED_BY(mutex_) = false;
};

BlockingThreads::BlockingThreads(base::Duration idle_time)
    : shared_(std::make_shared<Shared>(idle_time)) {}

BlockingThreads::~BlockingThreads() {
  shared_->close();
}

bool BlockingThreads::start(Work work) {
  return shared_->start(work);
}

void BlockingThreads::close() {
  shared_->close();
}

std::size_t BlockingThreads::thread_count() const {
  return shared_->thread_count();
}

}  // namespace troupe::actors
