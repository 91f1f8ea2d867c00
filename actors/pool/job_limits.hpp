#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/clock.hpp"

namespace troupe::actors::detail {

/// When a pool may begin its next job; see SpawnOptions::running_jobs_max and jobs_per_second.
///
/// Not thread-safe. Unlike RateLimiter, it takes back the start of a job that did not begin.
class JobLimits {
 public:
  JobLimits() = default;
  JobLimits(std::uint32_t running_max, double per_second)
      : running_max_(running_max),
        interval_(per_second > 0
                      ? static_cast<base::Duration::rep>(std::min(1e9 / per_second, 1e17))
                      : 0) {}

  [[nodiscard]] bool is_limited() const {
    return running_max_ != 0 || interval_ > base::Duration{};
  }
  [[nodiscard]] bool has_room(std::uint64_t running) const {
    return running_max_ == 0 || running < running_max_;
  }
  [[nodiscard]] base::TimePoint next_start() const { return next_start_; }

  void note_start(base::TimePoint now) {
    // A timer that is a little late does not lower the rate. An idle time saves no starts.
    if (interval_ > base::Duration{}) {
      next_start_ = (now - next_start_ <= lateness_max ? next_start_ : now) + interval_;
    }
  }
  /// Else the offers of a thousand cancelled jobs would each use up a start.
  void take_start_back() { next_start_ = std::max(next_start_ - interval_, base::TimePoint{}); }

 private:
  static constexpr base::Duration lateness_max = std::chrono::milliseconds{5};

  std::uint32_t running_max_ = 0;
  base::Duration interval_{};
  base::TimePoint next_start_{};
};

}  // namespace troupe::actors::detail
