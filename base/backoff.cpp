#include "base/backoff.hpp"

#include <algorithm>

namespace troupe::base {

Duration Backoff::exact_delay(std::uint32_t failures) const {
  if (failures == 0 || min <= Duration::zero()) {
    return Duration::zero();
  }
  Duration wait = std::min(min, max);
  for (std::uint32_t i = 1; i < failures && wait < max; ++i) {
    wait = wait > max / 2 ? max : wait * 2;
  }
  return wait;
}

Duration Backoff::delay(std::uint32_t failures, Random& random) const {
  if (failures == 0 || min <= Duration::zero()) {
    return Duration::zero();
  }
  const Duration wait = exact_delay(failures);
  // Drawn also without jitter, so that a change of it alone does not shift a seeded run.
  const double spread = 1.0 + jitter * (2.0 * random.unit() - 1.0);
  const auto spread_wait = std::chrono::duration<double, Duration::period>(wait) * spread;
  if (spread_wait >= max) {
    return max;
  }
  return std::max(Duration::zero(), std::chrono::duration_cast<Duration>(spread_wait));
}

}  // namespace troupe::base
