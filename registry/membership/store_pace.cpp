#include "registry/membership/store_pace.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "base/clock.hpp"
#include "base/ids.hpp"
#include "registry/options.hpp"
#include "registry/store.hpp"

namespace troupe::registry {

namespace {

/// With the default lease or a shorter one.
constexpr base::Duration pace_window_min = std::chrono::seconds{10};
/// An outage of the store is a single long gap, at whose ends others may well be quicker.
constexpr std::size_t slow_gaps_min = 3;

}  // namespace

std::optional<StorePace::Gap> StorePace::measure(const std::vector<Life>& lives, Now now) {
  const std::optional<Now> before = std::exchange(answered_at_, now);
  const auto known = std::exchange(renewals_, {});
  Gap gap{.length = now - before.value_or(now)};
  if (!lives.empty()) {
    lease_ = std::ranges::max_element(lives, {}, &Life::lease)->lease;
  }
  auto quick_before = std::exchange(quick_, {});
  std::size_t others = 0;
  for (const Life& life : lives) {
    if (life.id.name == node_) {
      continue;
    }
    renewals_.emplace(life.id, life.renewals);
    const auto last = known.find(life.id);
    if (last == known.end() || last->second > life.renewals) {
      continue;  // it is new, or the store went back
    }
    const auto renewed = static_cast<std::int64_t>(life.renewals - last->second);
    // A node that has not renewed may be cut off, and must not excuse a slow one (G18).
    others += renewed > 0 ? 1 : 0;
    // Only a quick node counts, because moving actors to another slow one gains nothing.
    if (renewed >= 2 && !is_slow(gap.length / renewed)) {
      quick_.emplace(life.id, quick_before[life.id] + 1);
    }
  }
  gap.is_outpaced = is_slow(gap.length) && 2 * quick_.size() > others;
  return before ? std::optional{gap} : std::nullopt;
}

void StorePace::on_look(const std::vector<Life>& lives, Now now) {
  if (!holds_back()) {
    return;
  }
  if (const std::optional<Gap> gap = measure(lives, now)) {
    gaps_ = {*gap};
    // A poll that is as slow as the renewals of the others counts as quick. Otherwise this node
    // would stay outside of a cluster that it is no worse than.
    polls_awaited_ = gap->is_outpaced ? polls_min : polls_awaited_ - 1;
  }
}

void StorePace::on_ready(Now now) {
  joined_at_ = now;
  answered_at_.reset();
  gaps_.clear();
  polls_awaited_ = 0;
}

void StorePace::on_renewal(const std::vector<Life>& lives, Now lease_end, Now now) {
  std::optional<Gap> gap = measure(lives, now);
  if (!gap) {
    return;
  }
  gap->paused = std::clamp(now - lease_end, base::Duration{}, gap->length);
  // A busy node gets thousands of answers a second.
  if (!is_slow(gap->length) && !gaps_.empty() && !is_slow(gaps_.back().length + gap->length)) {
    gaps_.back().length += gap->length;
    return;
  }
  gaps_.push_back(*gap);
  base::Duration covered{};
  for (const Gap& each : gaps_) {
    covered += each.length;
  }
  while (gaps_.size() > slow_gaps_min && covered - gaps_.front().length >= window()) {
    covered -= gaps_.front().length;
    gaps_.pop_front();
  }
}

base::Duration StorePace::window() const {
  return std::max(pace_window_min, lease_ * 10 / 3);
}

bool StorePace::is_lagging() const {
  base::Duration covered{};
  base::Duration paused{};
  std::size_t outpaced = 0;
  for (const Gap& gap : gaps_) {
    covered += gap.length;
    paused += gap.is_outpaced ? gap.paused : base::Duration{};
    outpaced += gap.is_outpaced ? 1 : 0;
  }
  // A node whose last answer was quick is well again.
  return outpaced >= slow_gaps_min && gaps_.back().is_outpaced &&
         2 * paused >= std::max(covered, window());
}

bool StorePace::is_quick(const base::NodeId& life) const {
  // A node that is just as slow also renews twice in a gap now and then.
  const auto at = quick_.find(life);
  return at != quick_.end() && at->second >= slow_gaps_min;
}

bool StorePace::was_slow(Now now) const {
  if (!joined_at_) {
    return holds_back();
  }
  // On a very slow way, other members end each incarnation before it has had two answers.
  return is_slow(gaps_.empty() ? now - *joined_at_ : gaps_.back().length);
}

std::optional<base::Duration> StorePace::lag() const {
  const bool lags = is_lagging() || (holds_back() && !gaps_.empty() && gaps_.back().is_outpaced);
  return lags ? std::optional{gaps_.back().length} : std::nullopt;
}

}  // namespace troupe::registry
