#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "actors/scheduler/timers.hpp"
#include "base/clock.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// The senders on this node whose work waits for a receiver that is away. One of them tries again
/// at a time, so many senders cost no more than one. When none comes back, more and more follow.
///
/// Thread-safe. Calls the functions on the timers' thread, without its lock.
class AbsentReceivers {
 public:
  static constexpr base::Duration pause_min = std::chrono::milliseconds{100};
  static constexpr base::Duration pause_max = std::chrono::milliseconds{3'200};

  AbsentReceivers(const base::Clock& clock, Timers& timers) : clock_(clock), timers_(timers) {}

  /// A sender has not found the receiver. Calls `try_again` once, unless the result is destroyed
  /// first. So a sender that falls asleep leaves nothing here.
  [[nodiscard]] std::shared_ptr<void> wait(const std::string& receiver,
                                           std::function<void()> try_again);

 private:
  struct Receiver {
    std::deque<std::weak_ptr<const std::function<void()>>> senders;
    std::size_t tidied_size = 0;
    std::size_t batch = 1;
    base::Duration pause = pause_min;
    bool was_missed = false;  ///< since the last release
  };

  void release_later(const std::string& receiver, base::Duration pause);
  void release(const std::string& receiver);

  const base::Clock& clock_;
  Timers& timers_;
  base::Mutex mutex_;
  std::map<std::string, Receiver> receivers_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::actors
