#include "actors/patterns/circuit_breaker.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>

namespace troupe::actors {

CircuitBreaker::CircuitBreaker(CircuitBreakerOptions options) : options_(options) {
  options_.window = base::unwrapped(options.window);
  options_.open_for = base::unwrapped(options.open_for);
  if (options_.window < base::Duration::zero()) {
    throw std::invalid_argument{"the .window of a circuit breaker must not be negative"};
  }
  if (const bool is_share = options.failure_ratio >= 0 && options.failure_ratio <= 1; !is_share) {
    throw std::invalid_argument{fmt::format(
        "the .failure_ratio of a circuit breaker is {}, but must be from 0 to 1: 0.5 means half",
        options.failure_ratio)};
  }
}

std::optional<CircuitBreaker::Permit> CircuitBreaker::admit(base::TimePoint now) {
  now_ = now;
  if (is_closed_) {
    return Permit{period_};
  }
  if (now < retry_at_) {
    return std::nullopt;
  }
  ++period_;
  retry_at_ = base::later(now, options_.open_for);  // in case the trial never ends
  return Permit{period_};
}

void CircuitBreaker::succeeded(Permit permit) {
  if (!is_closed_ && permit.period > opened_in_) {
    // Also a trial that a later one has replaced. Or slow calls would never close the circuit.
    is_closed_ = true;
    ++period_;
  } else if (permit.period == period_) {
    count(false);
  }
}

void CircuitBreaker::failed(Permit permit, base::TimePoint now) {
  if (permit.period != period_) {
    return;
  }
  if (!is_closed_) {
    open(now);
    return;
  }
  now_ = now;
  count(true);
  failures_.push_back(now);
  while (!failures_.empty() &&
         (now - failures_.front() > options_.window || failures_.size() > options_.failures_max)) {
    failures_.pop_front();
  }
  // Calls that wait for their timeouts one after another do not fit into the window.
  if (std::max<std::uint64_t>(failures_.size(), failures_in_row_) >= options_.failures_max &&
      has_failure_ratio()) {
    open(now);
  }
}

void CircuitBreaker::count(bool has_failed) {
  failures_in_row_ = has_failed ? failures_in_row_ + 1 : 0;
  if (options_.failure_ratio == 0) {
    return;
  }
  std::erase_if(tallies_, [this](const Tally& old) { return now_ - old.since > options_.window; });
  if (tallies_.empty() || now_ - tallies_.back().since > options_.window / 10) {
    tallies_.push_back({now_});
  }
  ++tallies_.back().calls;
  tallies_.back().failures += has_failed ? 1 : 0;
}

bool CircuitBreaker::has_failure_ratio() const {
  Tally sum;
  for (const Tally& tally : tallies_) {
    sum.calls += tally.calls;
    sum.failures += tally.failures;
  }
  return static_cast<double>(sum.failures) >= options_.failure_ratio * static_cast<double>(sum.calls);
}

void CircuitBreaker::open(base::TimePoint now) {
  is_closed_ = false;
  opened_in_ = ++period_;
  retry_at_ = base::later(now, options_.open_for);
  failures_.clear();
  tallies_.clear();
  failures_in_row_ = 0;
}

CircuitBreaker::State CircuitBreaker::state(base::TimePoint now) const {
  if (is_closed_) {
    return State::closed;
  }
  return period_ > opened_in_ || now >= retry_at_ ? State::half_open : State::open;
}

}  // namespace troupe::actors
