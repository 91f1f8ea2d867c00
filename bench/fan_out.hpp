#pragma once

// What the fan-outs of Troupe and CAF share (C++17).

#include <algorithm>
#include <vector>

#include "bench/figure.hpp"

namespace troupe::bench {

/// Keeps the core busy. It goes by the clock, so that the work is the same in every language.
/// A gap between two looks at the clock was the time of another thread, and does not count.
inline void compute_for(std::uint64_t microseconds) {
  const Stopwatch watch;
  constexpr double gap_min = 5e-6;
  double before = 0;
  double left = static_cast<double>(microseconds) / 1e6;
  while (left > 0) {
    const double now = watch.seconds();
    left -= now - before < gap_min ? now - before : 0;
    before = now;
  }
}

inline double median_of(std::vector<double> times) {
  require(!times.empty(), "nothing was measured");
  std::sort(times.begin(), times.end());
  return times[times.size() / 2];
}

}  // namespace troupe::bench
