#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <stop_token>
#include <thread>
#include <utility>
#include <vector>

#include "base/alarm.hpp"
#include "base/driver.hpp"
#include "base/mutex.hpp"

namespace troupe::testing {

/// A driver whose events are functions. They run on the thread that handles them.
class FakeDriver final : public base::Driver {
 public:
  /// Is called wherever a real driver could lose its core.
  std::function<void()> pause = [] {};
  base::ManualClock clock;
  std::atomic<bool> is_alarm_set{false};
  std::atomic<base::Duration> last_wait{};

  /// Without this thread, set_alarm() returns false.
  [[nodiscard]] std::jthread start_watchdog() {
    has_watchdog_ = true;
    return std::jthread{[this](const std::stop_token& stop) {
      const std::stop_callback on_stop{stop, [this] { alarm_.ring(); }};
      while (!stop.stop_requested()) {
        if (alarm_.wait_for(base::Duration::max())) {
          pause();
          on_alarm_();
        }
      }
    }};
  }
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
    last_wait = longest;
    pause();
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
    pause();
    return in_time ? Waited::handled : Waited::timed_out;
  }
  void wake() override {
    pause();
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
  void set_watchdog(base::Duration delay, std::function<void()> on_alarm) override {
    alarm_.shorten_delay(delay);
    on_alarm_ = std::move(on_alarm);
  }
  bool set_alarm() override {
    if (has_watchdog_) {
      alarm_.set(base::Alarm::Reason::busy_workers);
      is_alarm_set = true;
      pause();
    }
    return has_watchdog_;
  }
  void cancel_alarm() override {
    pause();
    alarm_.cancel(base::Alarm::Reason::busy_workers);
    is_alarm_set = false;
    is_alarm_set.notify_all();
  }

 private:
  base::Alarm alarm_{clock, base::Duration::max()};
  std::function<void()> on_alarm_;
  bool has_watchdog_ = false;
  base::Mutex mutex_;
  std::condition_variable_any changed_;
  std::vector<std::function<void()>> events_;
  bool is_attended_ = false;
  bool is_woken_ = false;
};

}  // namespace troupe::testing
