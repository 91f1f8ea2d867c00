#pragma once

#include <cstdint>

#include "base/clock.hpp"
#include "base/random.hpp"

namespace troupe::base {

/// How long to wait between attempts. The wait doubles from `min` to `max`. A random part keeps
/// callers that failed together from returning together.
struct Backoff {
  /// The wait after the first failure. 0: no wait at all.
  Duration min = std::chrono::milliseconds{100};
  /// The longest wait. A larger value gives an overloaded receiver more time, but recovers later.
  Duration max = std::chrono::seconds{10};
  /// The wait is multiplied by a number drawn from [1 - jitter, 1 + jitter]; from 0 to 1.
  double jitter = 0.2;

  /// The wait after `failures` failures in a row, at most `max`. 0 failures: no wait.
  [[nodiscard]] Duration delay(std::uint32_t failures, Random& random) const;
  /// The same without the random part.
  [[nodiscard]] Duration exact_delay(std::uint32_t failures) const;
};

}  // namespace troupe::base
