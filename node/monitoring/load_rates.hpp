#pragma once

#include <deque>

#include "actors/observe/kind_figures.hpp"
#include "protocol/watch_protocol.hpp"

namespace troupe::node {

/// Turns the growing figures of a node into rates: by kind for the last 10 seconds, and in all for
/// the last 10 minutes. Not thread-safe.
class LoadRates {
 public:
  static constexpr std::size_t seconds_kept = 10;
  static constexpr std::int64_t point_ms = 5'000;
  static constexpr std::size_t points_max = 120;

  struct Reading {
    base::TimePoint time{};
    actors::FiguresByKind kinds{};
    base::Histogram commits{};
  };

  /// Call it each second.
  void add(Reading reading, std::int64_t unix_ms);
  /// The kinds and the time of commits, from the oldest reading until this one.
  [[nodiscard]] control::TopReply until(const Reading& now) const;
  /// How long that is, but at least a second.
  [[nodiscard]] double seconds_until(base::TimePoint now) const;
  [[nodiscard]] const std::deque<control::HistoryPoint>& history() const { return history_; }

 private:
  std::deque<Reading> readings_;
  Reading at_point_;
  std::int64_t point_ = -1;  ///< in units of point_ms
  std::deque<control::HistoryPoint> history_;
};

}  // namespace troupe::node
