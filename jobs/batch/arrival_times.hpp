#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/clock.hpp"
#include "base/wire/message.hpp"

namespace troupe::node {

/// The form in which the times of jobs are stored.
[[nodiscard]] inline std::int64_t ms_since_1970(base::WallTime time) {
  return time.time_since_epoch() / std::chrono::milliseconds{1};
}
[[nodiscard]] inline base::WallTime time_at_ms(std::int64_t ms) {
  return base::WallTime{std::chrono::milliseconds{ms}};
}

/// When the jobs in a PagedLog were added. It is a part of the batch's state, so a filter knows
/// their ages without reading a page.
///
/// Beyond `spans_max`, it joins the two neighbours whose ages differ by the smallest share.
struct ArrivalTimes {
  static constexpr std::size_t spans_max = 64;
  /// The parts of one fast submit share a span.
  static constexpr std::int64_t resolution_ms = 1'000;

  /// The jobs from the end of the span before. The times count from 1970.
  struct Span {
    std::uint64_t end = 0;
    std::int64_t first_ms = 0;
    std::int64_t last_ms = 0;
    TROUPE_MESSAGE(Span, end, first_ms, last_ms)
  };

  /// No effect if the jobs up to its end have their times.
  void add(Span span);
  void drop_before(std::uint64_t position);
  /// Null if the time of this job is unknown.
  [[nodiscard]] const Span* find(std::uint64_t position) const;

  std::vector<Span> spans{};
  TROUPE_MESSAGE(ArrivalTimes, spans)
};

}  // namespace troupe::node
