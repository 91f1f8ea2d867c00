#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.hpp"
#include "base/mutex.hpp"

namespace troupe::node {

/// Lets only a few batches of one node fill their windows at a time, in the order of their
/// requests. So each window is worth its read and its saves.
///
/// Each pool and priority has its own queue. A batch thus waits only behind jobs that its workers
/// could run instead of its own.
///
/// Thread-safe. Calls no function under its lock.
class BatchTurns {
 public:
  /// The queues share them. With BatchWindow::turn_bytes each, they hold about one full window.
  static constexpr std::size_t turns_max = 16;
  /// The tiny jobs of all turns begin in a fraction of this time, unless something holds them up.
  static constexpr base::Duration stall_time = std::chrono::seconds{1};

  enum class State : std::uint8_t {
    waiting,
    granted,
    stalled,  ///< most turns of its queue are older than `stall_time`, so it should not wait
  };
  class Ticket;

 private:
  struct Queue {
    std::list<Ticket*> granted;  ///< the oldest first
    std::list<Ticket*> waiting;
  };
  using Queues = std::map<std::pair<std::string, int>, Queue>;

  base::Mutex mutex_;
  Queues queues_ TROUPE_GUARDED_BY(mutex_);  ///< none is empty
  /// Of the last poll. A turn also begins in a destructor, which has no clock.
  base::TimePoint now_ TROUPE_GUARDED_BY(mutex_){};
};

/// A position in a queue, and then a turn, until it is destroyed. Not thread-safe.
class BatchTurns::Ticket {
 public:
  /// `on_granted` runs at most once, on any thread, and maybe just after the ticket's end. The
  /// first argument outlives the ticket.
  Ticket(BatchTurns& turns, std::string pool, int priority, std::function<void()> on_granted);
  ~Ticket();
  Ticket(const Ticket&) = delete;
  Ticket& operator=(const Ticket&) = delete;

  /// Nothing announces a stall, so a batch that waits has to poll.
  [[nodiscard]] State poll(base::TimePoint now);

 private:
  using Calls = std::vector<std::function<void()>>;
  [[nodiscard]] Calls grant_turns() TROUPE_REQUIRES(turns_.mutex_);

  BatchTurns& turns_;
  // The mutex of `turns_` guards these.
  std::function<void()> on_granted_;
  Queues::iterator queue_;
  std::list<Ticket*>::iterator position_;
  base::TimePoint granted_at_ = base::time_never;
};

}  // namespace troupe::node
