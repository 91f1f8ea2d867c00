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

struct BlockingThreads::Shared : std::enable_shared_from_this<Shared> {
  explicit Shared(base::Duration idle_time) : idle_max(idle_time) {}

  struct Thread {
    std::thread thread;
    bool is_calling = false;
  };
  using Entry = std::list<Thread>::iterator;

  bool add_thread() TROUPE_REQUIRES(mutex) {
    const auto entry = threads.emplace(threads.end());
    try {
      entry->thread = std::thread{[self = shared_from_this(), entry] { self->run(entry); }};
      return true;
    } catch (const std::system_error&) {
      threads.erase(entry);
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
    const base::MutexLock lock{mutex};
    bool is_in_time = true;
    while (waiting.empty() && !is_closed && is_in_time) {
      is_in_time = changed.wait_for(mutex, idle_max) == std::cv_status::no_timeout;
    }
    if (is_closed) {
      return std::nullopt;
    }
    if (waiting.empty()) {
      self->thread.detach();  // nobody else is awake to join it
      threads.erase(self);
      return std::nullopt;
    }
    self->is_calling = true;
    Work work = std::move(waiting.front());
    waiting.pop_front();
    return work;
  }

  /// Returns false if close() has left the thread behind: its owner may be gone.
  bool end_call(const Entry& self) {
    const base::MutexLock lock{mutex};
    if (!is_closed) {
      self->is_calling = false;
    }
    return !is_closed;
  }

  const base::Duration idle_max;
  mutable base::Mutex mutex;
  std::condition_variable_any changed;
  std::list<Thread> threads TROUPE_GUARDED_BY(mutex);
  /// There is a thread for each of them that is in no call.
  std::deque<Work> waiting TROUPE_GUARDED_BY(mutex);
  bool is_closed TROUPE_GUARDED_BY(mutex) = false;
};

BlockingThreads::BlockingThreads(base::Duration idle_time)
    : shared_(std::make_shared<Shared>(idle_time)) {}

BlockingThreads::~BlockingThreads() {
  close();
}

bool BlockingThreads::start(Work work) {
  const base::MutexLock lock{shared_->mutex};
  if (shared_->is_closed) {
    return false;
  }
  const auto idle = std::ranges::count(shared_->threads, false, &Shared::Thread::is_calling);
  if (std::cmp_less_equal(idle, shared_->waiting.size()) && !shared_->add_thread()) {
    return false;
  }
  shared_->waiting.push_back(std::move(work));
  shared_->changed.notify_one();
  return true;
}

void BlockingThreads::close() {
  std::list<Shared::Thread> threads;
  std::deque<Work> dropped;
  {
    const base::MutexLock lock{shared_->mutex};
    shared_->is_closed = true;
    threads.swap(shared_->threads);
    dropped.swap(shared_->waiting);
    shared_->changed.notify_all();
  }
  // No thread uses its entry any more. The join also waits for a Work::done that runs.
  for (Shared::Thread& each : threads) {
    if (each.is_calling) {
      each.thread.detach();
    } else {
      each.thread.join();
    }
  }
}

std::size_t BlockingThreads::thread_count() const {
  const base::MutexLock lock{shared_->mutex};
  return shared_->threads.size();
}

}  // namespace troupe::actors
