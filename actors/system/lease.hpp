#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "actors/scheduler/scheduler.hpp"
#include "base/clock.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// Until when the named actors of this node may act. Without a valid lease they pause: their
/// mailboxes take messages, but no handler runs. A node that is cut off from the cluster must not
/// act under names that have new holders. Children act under the name of their parent.
///
/// Valid forever until the first renew(). Thread-safe. See "Leases: An Efficient Fault-Tolerant
/// Mechanism for Distributed File Cache Consistency" (Gray and Cheriton, 1989).
class Lease {
 public:
  enum class Ruling : std::uint8_t { act, pause, end };

  explicit Lease(const base::Clock& clock) : clock_(clock) {}

  /// Named actors get turns before this time. Those that pause go on.
  void renew(base::TimePoint until);
  [[nodiscard]] base::TimePoint until() const { return until_.load(std::memory_order_acquire); }

  /// This node has lost its names. Each actor that had one ends in its next turn, without
  /// on_stop(). Actors that are spawned later may act after the next renew().
  void end_life();
  /// The system stops. Named actors end where they would pause.
  void close();

  /// Grows whenever the store went back. Each holder since then has a higher epoch, and each earlier
  /// one may know of commits that are lost.
  [[nodiscard]] std::uint64_t boot() const { return boot_.load(std::memory_order_acquire); }
  void set_boot(std::uint64_t boot) { boot_.store(boot, std::memory_order_release); }

  /// A number for the actors that are spawned now. Never 0.
  [[nodiscard]] std::uint8_t life() const { return life_.load(std::memory_order_acquire); }
  /// Whether rule() would say `act`. Cheaper.
  [[nodiscard, gnu::always_inline]] bool is_valid(std::uint8_t life) const {
    constexpr base::Duration coarse_lag_max = std::chrono::milliseconds{50};
    const base::TimePoint valid_until = until();
    return life == this->life() &&
           (clock_.coarse_now() + coarse_lag_max < valid_until || clock_.now() < valid_until);
  }
  /// Whether an actor of that life may begin a turn. `pause`: the caller returns at once, and the
  /// lease schedules the actor later.
  [[nodiscard]] Ruling rule(std::uint8_t life, Runnable& actor, Scheduler& scheduler);

 private:
  struct Paused {
    Runnable* actor = nullptr;
    Scheduler* scheduler = nullptr;
  };
  void go_on();

  const base::Clock& clock_;
  /// Written after life_ and read before it, so that no actor acts on the lease of a later life.
  std::atomic<base::TimePoint> until_{base::time_never};
  std::atomic<std::uint8_t> life_{1};
  base::Mutex mutex_;  // also held to write the two above
  std::atomic<bool> is_closed_{false};
  std::vector<Paused> paused_ TROUPE_GUARDED_BY(mutex_);
  std::atomic<std::uint64_t> boot_{0};
};

}  // namespace troupe::actors
