#include "gateway/api/json_thread.hpp"

#include <utility>

#include "base/thread_name.hpp"

namespace troupe::node::gateway {

JsonThread::~JsonThread() {
  {
    const base::MutexLock lock{mutex_};
    is_stopping_ = true;
  }
  changed_.notify_one();
  if (thread_.joinable()) {
    thread_.join();
  }
}

void JsonThread::add(std::function<void()> work, Turn turn) {
  const base::MutexLock lock{mutex_};
  if (!thread_.joinable()) {
    thread_ = std::thread{[this] { serve(); }};
  }
  waiting_.insert(turn == Turn::next ? waiting_.begin() : waiting_.end(), std::move(work));
  changed_.notify_one();
}

void JsonThread::resume() {
  const base::MutexLock lock{mutex_};
  is_paused_ = false;
  changed_.notify_one();
}

void JsonThread::serve() {
  base::name_this_thread("json");
  for (;;) {
    std::function<void()> work;
    {
      const base::MutexLock lock{mutex_};
      changed_.wait(mutex_, [this]() TROUPE_REQUIRES(mutex_) {
        return is_stopping_ || (!is_paused_ && !waiting_.empty());
      });
      if (is_stopping_) {
        return;
      }
      work = std::move(waiting_.front());
      waiting_.pop_front();
      is_paused_ = true;
    }
    work();
  }
}

}  // namespace troupe::node::gateway
