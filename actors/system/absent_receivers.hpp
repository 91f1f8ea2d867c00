#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/scheduler/timers.hpp"
#include "base/clock.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// The senders on this node whose work waits for a receiver that is away. One of them tries again
/// at a time, so many senders cost no more than one. When the receiver is back, more and more
/// follow. The receivers of one pattern take turns in the same way.
///
/// Thread-safe. Calls the functions on the timers' thread, without its lock.
class AbsentReceivers {
 public:
  static constexpr base::Duration pause_min = std::chrono::milliseconds{100};
  static constexpr base::Duration pause_max = std::chrono::milliseconds{3'200};
  /// Between the tries for two receivers of one pattern.
  static constexpr base::Duration group_pause = std::chrono::milliseconds{50};

  AbsentReceivers(const base::Clock& clock, Timers& timers) : clock_(clock), timers_(timers) {}

  /// A sender has not found the receiver. Calls `try_again` once, unless the result is destroyed
  /// first. So a sender that falls asleep leaves nothing here.
  [[nodiscard]] std::shared_ptr<void> wait(const std::string& receiver, bool is_job,
                                           std::function<void()> try_again);
  /// A sender that had waited has reached the receiver.
  void note_found(const std::string& receiver, bool is_job);

 private:
  using Sender = const std::function<void()>;
  using Released = std::vector<std::shared_ptr<Sender>>;
  struct Receiver {
    std::deque<std::weak_ptr<Sender>> senders;
    std::size_t pruned_size = 0;
    std::size_t batch = 1;
    base::Duration pause = pause_min;
    std::uint64_t round = 0;  ///< timers and turns of earlier rounds do not count
    bool is_job = false;
    bool was_missed = false;  ///< since the last release
    bool was_found = false;
  };
  struct Turn {
    std::string receiver;
    std::uint64_t round = 0;
  };
  /// The receivers whose next try is due. It exists while its timer runs.
  struct Group {
    std::deque<Turn> turns;
    std::size_t pruned_size = 0;
  };

  /// Null if the round is over. Forgets a receiver whose senders have all left.
  [[nodiscard]] Receiver* find(const Turn& turn) TROUPE_REQUIRES(mutex_);
  void begin_round(const std::string& receiver, Receiver& absent, base::Duration pause)
      TROUPE_REQUIRES(mutex_);
  void end_round(const Turn& turn);
  void release(const std::string& receiver, Receiver& absent, Released& released)
      TROUPE_REQUIRES(mutex_);
  /// `is_regular`: by the group's own timer.
  void give_turns(const std::string& group, bool is_regular);

  const base::Clock& clock_;
  Timers& timers_;
  base::Mutex mutex_;
  std::map<std::string, Receiver> receivers_ TROUPE_GUARDED_BY(mutex_);
  std::map<std::string, Group> groups_ TROUPE_GUARDED_BY(mutex_);
  std::uint64_t last_round_ TROUPE_GUARDED_BY(mutex_) = 0;
};

}  // namespace troupe::actors
