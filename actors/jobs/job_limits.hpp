#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "base/clock.hpp"

namespace troupe::actors {

/// When a pool may begin its next job; see SpawnOptions::running_jobs_max and jobs_per_second.
///
/// Not thread-safe. Unlike RateLimiter, it takes back the start of a job that did not begin.
class JobLimits {
 public:
  /// 0 stands for no limit.
  struct Values {
    std::uint32_t running_max = 0;
    double per_second = 0;
    bool operator==(const Values&) const = default;
  };

  /// The last start stays. So the rate holds although the workers that ask for it come and go.
  void set(Values values) {
    values_ = values;
    interval_ = base::Duration{values.per_second > 0 ? static_cast<base::Duration::rep>(
                                                           std::min(1e9 / values.per_second, 1e17))
                                                     : 0};
  }
  void note_start(base::TimePoint now) {
    // A timer that is a little late does not lower the rate. Idle time earns no burst.
    const bool is_on_time = has_rate() && last_start_ && now - next_start() <= lateness_max;
    last_start_ = is_on_time ? next_start() : now;
  }
  /// Else the offers of a thousand cancelled jobs would each use up a start.
  void take_start_back() {
    if (last_start_) {
      last_start_ = std::max(*last_start_, base::TimePoint{}) - interval_;
    }
  }

  [[nodiscard]] const Values& values() const { return values_; }
  [[nodiscard]] bool has_rate() const { return interval_ > base::Duration{}; }
  [[nodiscard]] bool is_limited() const { return values_.running_max != 0 || has_rate(); }
  [[nodiscard]] bool has_room(std::uint64_t running) const {
    return values_.running_max == 0 || running < values_.running_max;
  }
  [[nodiscard]] base::TimePoint next_start() const {
    return has_rate() && last_start_ ? *last_start_ + interval_ : base::TimePoint{};
  }

 private:
  static constexpr base::Duration lateness_max = std::chrono::milliseconds{5};

  Values values_;
  base::Duration interval_{};
  std::optional<base::TimePoint> last_start_;
};

}  // namespace troupe::actors
