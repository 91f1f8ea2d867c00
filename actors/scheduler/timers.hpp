#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "base/clock.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// Actions that run at a later time.
///
/// Thread-safe, but only one thread at a time, the driver, may call run_due(). Owns the actions,
/// and destroys a cancelled one at once. Adding and cancelling cost O(log n), and less if timers
/// are added in the order in which they are due. The number of timers is not bounded here: asks and
/// actors bound their own.
class Timers {
 public:
  /// Never reused. 0 is not a timer.
  using Id = std::uint64_t;
  using Action = std::function<void()>;
  using Waker = std::function<void(base::TimePoint)>;

  /// Runs `action` on the driver's thread, at `due` or later. The action must not throw. It may add
  /// and cancel timers.
  [[nodiscard]] Id add(base::TimePoint due, Action action);

  /// Returns true if the action will never run. Returns false if it has run, is running, or was
  /// cancelled.
  bool cancel(Id id);

  /// Says that no program would notice if this timer ran so much later. One that only tidies up, or
  /// looks for work again and again, has any slack. Only a simulation uses that, to jump.
  void set_slack(Id id, base::Duration slack = base::Duration::max());
  /// As next_due(), but with each timer's slack. Costs O(n).
  [[nodiscard]] base::TimePoint next_deadline() const;

  /// Runs the actions that are due, in the order of their times, and returns how many. No lock is
  /// held. It never runs more actions than there were timers at the call. So a timer that always
  /// adds another one cannot occupy the driver forever.
  std::size_t run_due(base::TimePoint now);

  /// The time of the earliest timer; time_never if there is none. The driver may sleep until then,
  /// unless the waker is called.
  [[nodiscard]] base::TimePoint next_due() const;

  /// Sets a function that is called when a timer is due earlier than next_due() has last returned.
  /// It runs on the thread that adds the timer, without a lock. After a replacement, the old
  /// function may still be called for a moment.
  void set_waker(Waker waker);

  [[nodiscard]] std::size_t size() const;

 private:
  struct Timer {
    Action action;
    std::uint32_t place = 0;
    std::uint32_t generation = 1;
  };
  struct Entry {
    base::TimePoint due;
    std::uint64_t order = 0;
    std::uint32_t slot = 0;
    std::uint32_t slack_seconds = 0;

    auto operator<=>(const Entry&) const = default;  ///< no two have the same `order`
  };

  void put(std::uint32_t place, const Entry& entry) TROUPE_REQUIRES(mutex_);
  void move_up(std::uint32_t place) TROUPE_REQUIRES(mutex_);
  void move_down(std::uint32_t place) TROUPE_REQUIRES(mutex_);
  Action remove(std::uint32_t slot) TROUPE_REQUIRES(mutex_);

  mutable base::Mutex mutex_;
  /// Indexed by slot. An id consists of a slot and its generation.
  std::vector<Timer> timers_ TROUPE_GUARDED_BY(mutex_);
  std::vector<std::uint32_t> free_ TROUPE_GUARDED_BY(mutex_);
  /// A heap with four children for each node. timers_[slot].place is the index of an entry.
  std::vector<Entry> heap_ TROUPE_GUARDED_BY(mutex_);
  std::uint64_t added_ TROUPE_GUARDED_BY(mutex_) = 0;
  /// The earliest time that the driver was told. Cancelling a timer does not change it. So a timer
  /// that is added and cancelled again and again, such as an ask's deadline, wakes the driver only
  /// once.
  mutable base::TimePoint told_ TROUPE_GUARDED_BY(mutex_) = base::time_never;
  std::shared_ptr<const Waker> waker_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::actors
