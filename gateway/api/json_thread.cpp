#include "gateway/api/json_thread.hpp"

#include <utility>

#include "base/thread_name.hpp"

namespace troupe::node::gateway {

void JsonThread::add(std::function<void()> work, Turn turn) {
  const base::MutexLock lock{mutex_};
  if (!thread_.joinable()) {
    thread_ = std::jthread{[this](const std::stop_token& stop) { serve(stop); }};
  }
  waiting_.insert(turn == Turn::next ? waiting_.begin() : waiting_.end(), std::move(work));
  changed_.notify_one();
}

void JsonThread::resume() {
  const base::MutexLock lock{mutex_};
  is_paused_ = false;
  changed_.notify_one();
}

void JsonThread::serve(const std::stop_token& stop) {
  base::name_this_thread("json");
  for (;;) {
    std::function<void()> work;
    {
      const base::MutexLock lock{mutex_};
      changed_.wait(mutex_, stop,
                    [this]() TROUPE_REQUIRES(mutex_) { return !is_paused_ && !waiting_.empty(); });
      if (stop.stop_requested()) {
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
