#pragma once

#include <condition_variable>
#include <functional>
#include <utility>
#include <vector>

#include "base/driver.hpp"
#include "base/mutex.hpp"

namespace troupe::testing {

/// A driver whose events are functions. They run on the thread that handles them.
class FakeDriver final : public base::Driver {
 public:
  void happen(std::function<void()> event) {
    const base::MutexLock lock{mutex_};
    events_.push_back(std::move(event));
    changed_.notify_one();
  }
  /// As a send in a worker's turn: it wakes nobody if the worker polls soon.
  void leave(std::function<void()> event) {
    const base::MutexLock lock{mutex_};
    events_.push_back(std::move(event));
    if (is_poll_due != nullptr) {
      *is_poll_due = true;
    } else {
      changed_.notify_one();
    }
  }
  Waited wait(base::Duration longest) override {
    bool in_time = false;
    {
      base::MutexLock lock{mutex_};
      if (is_attended_) {
        return Waited::refused;
      }
      is_attended_ = true;
      in_time = changed_.wait_for(lock, longest, [this] { return is_woken_ || !events_.empty(); });
      is_attended_ = is_woken_ = false;
    }
    poll();
    return in_time ? Waited::handled : Waited::timed_out;
  }
  void wake() override {
    const base::MutexLock lock{mutex_};
    is_woken_ = true;
    changed_.notify_one();
  }
  void poll() override {
    std::vector<std::function<void()>> events;
    {
      const base::MutexLock lock{mutex_};
      events.swap(events_);
    }
    for (const auto& event : events) {
      event();
    }
  }

 private:
  base::Mutex mutex_;
  std::condition_variable_any changed_;
  std::vector<std::function<void()>> events_;
  bool is_attended_ = false;
  bool is_woken_ = false;
};

}  // namespace troupe::testing
