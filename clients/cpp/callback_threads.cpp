#include "clients/cpp/callback_threads.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/thread_name.hpp"

namespace troupe::clients {

void CallbackThreads::post(std::vector<std::function<void()>> callbacks) {
  {
    const base::MutexLock lock{mutex_};
    if (!is_closed_) {
      backlog_ += callbacks.size();
      std::ranges::move(callbacks, std::back_inserter(queue_));
      if (threads_.empty()) {
        start_thread();
      } else if (!is_latest_running_ || watching_ == 0) {
        changed_.notify_one();
      }
      return;
    }
  }
  std::ranges::for_each(callbacks, call_back);
}

void CallbackThreads::start_thread() {
  threads_.emplace_back([self = shared_from_this()] { self->run(); });
}

void CallbackThreads::run() {
  base::name_this_thread("troupe-callback");
  base::MutexLock lock{mutex_};
  while (!is_closed_ || !queue_.empty()) {
    if (queue_.empty()) {
      changed_.wait(lock);
      continue;
    }
    if (is_latest_running_) {
      const std::uint64_t seen = begun_;
      ++watching_;
      const bool is_late = changed_.wait_for(lock, blocked_after) == std::cv_status::timeout;
      --watching_;
      if (!is_late || begun_ != seen) {
        continue;
      }
    }
    // One thread stays free, to notice that the others block.
    ++running_;
    if (running_ == threads_.size() && running_ < threads_max) {
      start_thread();
    } else if (watching_ == 0 && queue_.size() > 1) {
      changed_.notify_one();
    }
    // A thread that was passed while it blocked leaves the queue to the later one.
    for (std::uint64_t mine = begun_; !queue_.empty() && mine == begun_;) {
      std::function<void()> callback = std::move(queue_.front());
      queue_.pop_front();
      mine = ++begun_;
      is_latest_running_ = true;
      --backlog_;
      lock.unlock();
      call_back(std::exchange(callback, nullptr));
      lock.lock();
      is_latest_running_ = is_latest_running_ && mine != begun_;
    }
    --running_;
  }
  changed_.notify_all();
}

void CallbackThreads::close() {
  std::list<ClientThread> threads;
  const base::MutexLock lock{mutex_};
  is_closed_ = true;
  threads.swap(threads_);  // joined after the lock is released
  changed_.notify_all();
}

}  // namespace troupe::clients
