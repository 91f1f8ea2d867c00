#include "node/monitoring/load_rates.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

namespace troupe::node {

namespace {

double seconds_between(base::TimePoint from, base::TimePoint to) {
  return std::max(std::chrono::duration<double>(to - from).count(), 1.0);
}

control::KindLoad kind_load(const actors::KindFigures& from, const actors::KindFigures& to,
                            double seconds) {
  const auto rate = [&](std::uint64_t count) { return static_cast<double>(count) / seconds; };
  const auto lost = [](const actors::KindFigures& of) {
    return std::accumulate(of.dead_letters.begin(), of.dead_letters.end(), std::uint64_t{0});
  };
  base::Histogram handlers;
  for (const auto& [type, times] : to.handlers) {
    handlers += times;
  }
  for (const auto& [type, times] : from.handlers) {
    handlers -= times;
  }
  return {.actors = to.actors,
          .messages_per_second = rate(to.messages - from.messages),
          .busy = std::chrono::duration<double>(to.busy - from.busy).count() / seconds,
          .p99_ms = handlers.quantile_ms(0.99),
          .failures_per_second = rate(to.failures - from.failures),
          .lost_per_second = rate(lost(to) - lost(from))};
}

control::TopReply load_between(const LoadRates::Reading& from, const LoadRates::Reading& to) {
  control::TopReply load;
  const actors::KindFigures none;
  for (const auto& [kind, figures] : to.kinds) {
    const auto before = from.kinds.find(kind);
    control::KindLoad row = kind_load(before == from.kinds.end() ? none : before->second, figures,
                                      seconds_between(from.time, to.time));
    row.kind = actors::kind_name(kind);
    if (row.actors > 0 ||
        row.messages_per_second + row.failures_per_second + row.lost_per_second > 0) {
      load.kinds.push_back(std::move(row));
    }
  }
  // A store that was opened anew counts from 0.
  if (to.commits.count() > from.commits.count() &&
      to.commits.sum_seconds >= from.commits.sum_seconds) {
    load.commit_ms = (base::Histogram{to.commits} -= from.commits).mean_ms();
  }
  return load;
}

}  // namespace

void LoadRates::add(Reading reading, std::int64_t unix_ms) {
  const std::int64_t before = std::exchange(point_, unix_ms / point_ms);
  if (before != point_ && before >= 0) {
    const control::TopReply load = load_between(at_point_, reading);
    control::HistoryPoint point{.unix_ms = point_ * point_ms, .commit_ms = load.commit_ms};
    for (const control::KindLoad& kind : load.kinds) {
      point.messages_per_second += kind.messages_per_second;
      point.failures_per_second += kind.failures_per_second;
      point.lost_per_second += kind.lost_per_second;
      point.busy += kind.busy;
      point.actors += kind.actors;
    }
    while (!history_.empty() && history_.back().unix_ms >= point.unix_ms) {
      history_.pop_back();  // the calendar was set back
    }
    history_.push_back(point);
    if (history_.size() > points_max) {
      history_.pop_front();
    }
  }
  if (before != point_) {
    at_point_ = reading;
  }
  readings_.push_back(std::move(reading));
  if (readings_.size() > seconds_kept) {
    readings_.pop_front();
  }
}

control::TopReply LoadRates::until(const Reading& now) const {
  return load_between(readings_.empty() ? now : readings_.front(), now);
}

double LoadRates::seconds_until(base::TimePoint now) const {
  return seconds_between(readings_.empty() ? now : readings_.front().time, now);
}

}  // namespace troupe::node
