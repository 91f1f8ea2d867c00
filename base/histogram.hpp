#pragma once

#include <array>
#include <cstdint>

#include "base/clock.hpp"

namespace troupe::base {

/// How many durations fell between fixed bounds. Not thread-safe.
struct Histogram {
  static constexpr std::array<double, 14> bounds_seconds{
      1e-5, 1e-4, 1e-3, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10};

  void add(Duration time, std::uint64_t weight = 1);
  Histogram& operator+=(const Histogram& other);
  /// Precondition: `earlier` is an earlier state of this one.
  Histogram& operator-=(const Histogram& earlier);

  [[nodiscard]] std::uint64_t count() const;
  /// -1 if it is empty.
  [[nodiscard]] double mean_ms() const;
  /// The lowest bound that this share of the durations keeps, or else the last one. -1 if it is
  /// empty.
  [[nodiscard]] double quantile_ms(double share) const;

  /// The last one counts those above all bounds.
  std::array<std::uint64_t, bounds_seconds.size() + 1> counts{};
  double sum_seconds = 0;
};

}  // namespace troupe::base
