#include "node/monitoring/worker_load.hpp"

#include <algorithm>
#include <utility>

namespace troupe::node {

namespace {

/// So that a short burst of many messages does not look like lasting work.
constexpr double counted_load_max = 8;

}  // namespace

void WorkerLoad::add_sample(double load) {
  sum_ += std::min(load, counted_load_max);
  ++samples_;
  full_samples_ += load >= 1 ? 1 : 0;
}

void WorkerLoad::begin_second() {
  before_last_ = std::exchange(last_, samples_ > 0 ? sum_ / samples_ : 0);
  const bool was_overloaded = last_ >= overload && 5 * full_samples_ >= 4 * samples_;
  overloaded_seconds_ = was_overloaded ? overloaded_seconds_ + 1 : 0;
  sum_ = 0;
  samples_ = full_samples_ = 0;
}

}  // namespace troupe::node
