#include "jobs/batch/arrival_times.hpp"

#include <algorithm>
#include <ranges>

namespace troupe::node {

void ArrivalTimes::add(Span span) {
  if (!spans.empty()) {
    const Span before = spans.back();
    if (span.end <= before.end) {
      return;
    }
    // A calendar may go back. The older jobs must stay in front, because a cancel ends a prefix.
    span.first_ms = std::max(span.first_ms, before.last_ms);
    span.last_ms = std::max(span.last_ms, span.first_ms);
    if (span.last_ms - before.first_ms < resolution_ms) {
      span.first_ms = before.first_ms;
      spans.pop_back();
    }
  }
  spans.push_back(span);
  if (spans.size() <= spans_max) {
    return;
  }
  const auto blur = [&](auto later) {
    const std::int64_t first_ms = (later - 1)->first_ms;
    return static_cast<double>(later->last_ms - first_ms) /
           static_cast<double>(span.last_ms - first_ms + 1);
  };
  const auto best = std::ranges::min(std::views::iota(spans.begin() + 1, spans.end()), {}, blur);
  best->first_ms = (best - 1)->first_ms;
  spans.erase(best - 1);
}

void ArrivalTimes::drop_before(std::uint64_t position) {
  spans.erase(spans.begin(), std::ranges::upper_bound(spans, position, {}, &Span::end));
}

const ArrivalTimes::Span* ArrivalTimes::find(std::uint64_t position) const {
  const auto at = std::ranges::upper_bound(spans, position, {}, &Span::end);
  return at != spans.end() ? &*at : nullptr;
}

}  // namespace troupe::node
