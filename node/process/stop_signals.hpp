#pragma once

#include <atomic>
#include <chrono>

#include "base/clock.hpp"

namespace troupe::node {

/// Tells a second request to stop from a copy of the first one.
///
/// A signal to a process group, or to all processes of a service, comes twice: from its sender, and
/// from a parent that passes it on, as the witness does. A parent that has such a parent of its own
/// passes it on twice.
///
/// Thread-safe and async-signal-safe.
class StopSignals {
 public:
  /// Copies that come the same way are sent together. A person needs longer to press a key twice.
  static constexpr base::Duration same_way_time = std::chrono::milliseconds{50};
  /// The way through the parent takes longer if that has to wait for a processor.
  static constexpr base::Duration other_way_time = std::chrono::seconds{1};

  struct Signal {
    int number = 0;
    bool is_from_parent = false;
    base::TimePoint time{};
  };

  /// Returns whether it is a second request. SIGHUP never is, because a closing terminal sends
  /// several.
  [[nodiscard]] bool note(const Signal& signal);
  void reset();

  /// The number of the first signal, or 0.
  [[nodiscard]] int first() const { return first_; }

 private:
  static_assert(std::atomic<base::TimePoint>::is_always_lock_free);

  std::atomic<int> first_{0};
  // When the first signal came each way.
  std::atomic<base::TimePoint> from_parent_at_{base::time_never};
  std::atomic<base::TimePoint> from_others_at_{base::time_never};
};

}  // namespace troupe::node
