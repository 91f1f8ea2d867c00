#pragma once

#include <chrono>
#include <cstdint>
#include <utility>

#include "base/clock.hpp"

namespace troupe::transport {

/// Bounds the lines that the refusals of one source add to the log, and counts the rest.
///
/// Not thread-safe.
class RefusalBudget {
 public:
  /// Enough for all that a person or a faulty script tries in a period.
  static constexpr std::uint32_t lines_max = 60;
  static constexpr base::Duration period = std::chrono::minutes{1};

  /// Whether this refusal gets a line.
  [[nodiscard]] bool take() { return ++refusals_ <= lines_max; }

  /// Begins a new period if the last one is over. Then returns how many of its refusals got no
  /// line.
  [[nodiscard]] std::uint64_t renew(base::TimePoint now) {
    if (now < ends_at_) {
      return 0;
    }
    ends_at_ = now + period;
    const std::uint64_t refusals = std::exchange(refusals_, 0);
    return refusals > lines_max ? refusals - lines_max : 0;
  }

  [[nodiscard]] bool is_unused() const { return refusals_ == 0; }

 private:
  std::uint64_t refusals_ = 0;
  base::TimePoint ends_at_ = base::TimePoint::min();
};

}  // namespace troupe::transport
