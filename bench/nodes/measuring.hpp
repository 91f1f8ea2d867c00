#pragma once

#include <poll.h>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <functional>
#include <vector>

#include "bench/figure.hpp"

namespace troupe::bench {

inline double median(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

/// Ends the program after ten minutes.
inline void wait_until(const std::function<bool()>& condition, int pause_ms = 2) {
  for (const Stopwatch watch; !condition(); poll(nullptr, 0, pause_ms)) {
    require(watch.seconds() < 600, "the work does not end");
  }
}

/// Calls `ask` with each number below `count`, and requires all answers.
template <class Asking>
void ask_each(int count, std::size_t open_max, const Asking& ask) {
  std::deque<decltype(ask(0))> open;
  for (int i = 0; i < count || !open.empty(); open.pop_front()) {
    while (i < count && open.size() < open_max) {
      open.push_back(ask(i++));
    }
    require(open.front().get().ok(), "an ask has failed");
  }
}

}  // namespace troupe::bench
