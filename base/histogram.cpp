#include "base/histogram.hpp"

#include <algorithm>
#include <functional>
#include <numeric>

namespace troupe::base {

void Histogram::add(Duration time, std::uint64_t weight) {
  const double seconds = std::chrono::duration<double>(time).count();
  counts.at(std::ranges::lower_bound(bounds_seconds, seconds) - bounds_seconds.begin()) += weight;
  sum_seconds += seconds * static_cast<double>(weight);
}

Histogram& Histogram::operator+=(const Histogram& other) {
  std::ranges::transform(counts, other.counts, counts.begin(), std::plus{});
  sum_seconds += other.sum_seconds;
  return *this;
}

Histogram& Histogram::operator-=(const Histogram& earlier) {
  std::ranges::transform(counts, earlier.counts, counts.begin(), std::minus{});
  sum_seconds -= earlier.sum_seconds;
  return *this;
}

std::uint64_t Histogram::count() const {
  return std::accumulate(counts.begin(), counts.end(), std::uint64_t{0});
}

double Histogram::mean_ms() const {
  return count() == 0 ? -1 : 1'000 * sum_seconds / static_cast<double>(count());
}

double Histogram::quantile_ms(double share) const {
  if (count() == 0) {
    return -1;
  }
  double left = share * static_cast<double>(count());
  std::size_t at = 0;
  while (at + 1 < bounds_seconds.size() && (left -= static_cast<double>(counts.at(at))) > 0) {
    ++at;
  }
  return 1'000 * bounds_seconds.at(at);
}

}  // namespace troupe::base
