#pragma once

#include <atomic>
#include <memory>
#include <thread>

#include "actors/scheduler/timers.hpp"
#include "base/clock.hpp"
#include "base/wake_signal.hpp"

namespace troupe::actors {

/// A thread that drives a Timers object, for programs without a node. Thread-safe. The constructor
/// starts the thread. The destructor waits for the action that runs, and joins; other timers stay.
class TimerThread {
 public:
  /// Both must outlive this object.
  TimerThread(Timers& timers, const base::SteadyClock& clock);
  ~TimerThread();
  TimerThread(const TimerThread&) = delete;
  TimerThread& operator=(const TimerThread&) = delete;

 private:
  void run();

  Timers& timers_;
  const base::SteadyClock& clock_;
  /// Shared with the waker, which may be called once more after the destructor.
  const std::shared_ptr<base::WakeSignal> signal_ = std::make_shared<base::WakeSignal>();
  std::atomic<bool> is_stopping_{false};
  std::thread thread_;
};

}  // namespace troupe::actors
