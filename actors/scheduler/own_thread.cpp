#include "actors/scheduler/own_thread.hpp"

#include <algorithm>
#include <system_error>

#include "actors/scheduler/thread_guard.hpp"
#include "base/blocked_signals.hpp"
#include "base/thread_name.hpp"

namespace troupe::actors {

void OwnThread::schedule(Runnable& runnable) {
  {
    base::MutexLock lock{mutex_};
    if (has_thread_ && !is_ending_) {
      runnables_.push_back(&runnable);
      changed_.notify_one();
      return;
    }
  }
  rest_.schedule(runnable);
}

bool OwnThread::begin() {
  base::MutexLock lock{mutex_};
  is_ending_ = false;
  try {
    thread_ = std::thread{[this] { work(); }};
    has_thread_ = true;
  } catch (const std::system_error&) {
    has_thread_ = false;
  }
  return has_thread_;
}

void OwnThread::end() {
  base::MutexLock lock{mutex_};
  is_ending_ = true;
  changed_.notify_one();
}

bool OwnThread::is_over() const {
  base::MutexLock lock{mutex_};
  return !has_thread_;
}

CurrentTurn OwnThread::current_turn() const {
  base::MutexLock lock{mutex_};
  return current_;
}

void OwnThread::join() {
  if (thread_.joinable()) {
    thread_.join();
  }
}

void OwnThread::work() {
  base::name_this_thread("own-thread");
  guard_this_thread();
  std::deque<Runnable*> left;
  {
    base::MutexLock lock{mutex_};
    while (!is_ending_) {
      if (runnables_.empty()) {
        changed_.wait(mutex_);
        continue;
      }
      Runnable* const next = runnables_.front();
      runnables_.pop_front();
      current_ = {current_.number + 1, next};
      lock.unlock();
      // Short turns, because no other actor needs this thread. So a turn's length shows how long a
      // handler has been running.
      if (next->run(Turn{.messages_max = 1}) == Runnable::After::again) {
        schedule(*next);
      }
      lock.lock();
      current_.runnable = nullptr;
    }
    has_thread_ = false;
    left.swap(runnables_);
  }
  for (Runnable* runnable : left) {
    rest_.schedule(*runnable);
  }
}

OwnThread* OwnThreads::take() {
  base::MutexLock lock{mutex_};
  if (is_stopped_) {
    return nullptr;
  }
  const auto free = std::find_if(threads_.begin(), threads_.end(),
                                 [](const auto& thread) { return thread->is_over(); });
  OwnThread& thread =
      free != threads_.end() ? **free : *threads_.emplace_back(std::make_unique<OwnThread>(rest_));
  thread.join();
  const base::BlockedSignals for_the_thread{blocks_signals_};
  return thread.begin() ? &thread : nullptr;
}

void OwnThreads::block_signals() {
  base::MutexLock lock{mutex_};
  blocks_signals_ = true;
}

std::vector<CurrentTurn> OwnThreads::current_turns() const {
  std::vector<CurrentTurn> turns;
  base::MutexLock lock{mutex_};
  turns.reserve(threads_.size());
  for (const auto& thread : threads_) {
    turns.push_back(thread->current_turn());
  }
  return turns;
}

void OwnThreads::stop() {
  std::vector<OwnThread*> threads;
  {
    base::MutexLock lock{mutex_};
    is_stopped_ = true;
    for (const auto& thread : threads_) {
      thread->end();
      threads.push_back(thread.get());
    }
  }
  // Join without the lock: a handler that still runs may ask for a thread.
  for (OwnThread* thread : threads) {
    thread->join();
  }
}

}  // namespace troupe::actors
