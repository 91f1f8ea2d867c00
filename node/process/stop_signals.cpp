#include "node/process/stop_signals.hpp"

#include <csignal>

namespace troupe::node {

bool StopSignals::note(const Signal& signal) {
  int first = 0;
  const bool is_first = first_.compare_exchange_strong(first, signal.number);
  if (signal.number == SIGHUP) {
    return false;
  }
  std::atomic<base::TimePoint>& same_way =
      signal.is_from_parent ? from_parent_at_ : from_others_at_;
  const std::atomic<base::TimePoint>& other_way =
      signal.is_from_parent ? from_others_at_ : from_parent_at_;
  base::TimePoint never = base::time_never;
  same_way.compare_exchange_strong(never, signal.time);
  if (is_first) {
    return false;
  }
  // A copy has the same number, and comes soon. To take it for a request would skip the drain
  // (G12).
  return signal.number != first || signal.time - same_way_time > same_way.load() ||
         signal.time - other_way_time > other_way.load();
}

void StopSignals::reset() {
  first_ = 0;
  from_parent_at_ = base::time_never;
  from_others_at_ = base::time_never;
}

}  // namespace troupe::node
