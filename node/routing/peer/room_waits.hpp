#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <unordered_map>

#include "base/mutex.hpp"

namespace troupe::node {

/// Senders that wait until another node has places for their messages. Those that wait for the same
/// flow are served in order; see base::Credit::target.
///
/// Thread-safe. Calls no sender with the lock held.
class RoomWaits {
 public:
  /// Sends again. Returns false if there is still no room.
  using Retry = std::function<bool()>;

  /// Calls `retry` when there may be room, maybe before this returns.
  void add(std::uint64_t flow, Retry retry) TROUPE_EXCLUDES(mutex_);
  /// There may be room.
  void serve(std::uint64_t flow) TROUPE_EXCLUDES(mutex_);
  void serve_all() TROUPE_EXCLUDES(mutex_);

  [[nodiscard]] bool is_empty() const TROUPE_EXCLUDES(mutex_) {
    const base::MutexLock lock{mutex_};
    return lines_.empty();
  }

 private:
  struct Line {
    std::deque<Retry> retries;
    bool is_served = false;  ///< a thread calls the first one now
    bool is_missed = false;  ///< room came meanwhile
  };

  mutable base::Mutex mutex_;
  std::unordered_map<std::uint64_t, Line> lines_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node
