#include "actors/patterns/circuit_breaker.hpp"

#include <stdexcept>
#include <string>

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/observer.hpp"
#include "actors/cell/system_core.hpp"
#include "base/log.hpp"

namespace troupe::actors {

namespace {

/// Once for each class of actors, because a million of them may each have a breaker.
void warn_of_breaker(std::string_view problem, std::string_view option) {
  ActorCell* const cell = ActorCell::current();
  if (cell == nullptr || cell->system().observer().is_new_mistake(cell->type().name, option)) {
    base::log(base::LogLevel::warn, "actors", "a circuit breaker{} {}: set its option {}",
              cell != nullptr ? " of '" + std::string{cell->label()} + "'" : "", problem, option);
  }
}

}  // namespace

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
  is_on_trial_ = true;
  retry_at_ = base::later(now, options_.open_for);  // in case the trial never ends
  return Permit{period_};
}

void CircuitBreaker::succeeded(Permit permit) {
  const bool is_trial = !is_closed_ && permit.period > opened_in_;
  if (!is_trial) {
    if (permit.period == period_) {
      count(false);
    }
  } else if (permit.period == period_ || options_.accepts_late_trial) {
    is_closed_ = true;
    is_on_trial_ = false;
    ++period_;
  } else if (!std::exchange(has_warned_of_trial_, true)) {
    warn_of_breaker("stays open although its trial has succeeded, because that took longer than .open_for",
                    ".accepts_late_trial");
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
  const bool has_enough = failures_.size() >= options_.failures_max;
  const std::uint32_t row_max = options_.consecutive_failures_max;
  if ((has_enough && has_failure_ratio()) || (row_max != 0 && failures_in_row_ >= row_max)) {
    open(now);
  } else if (!has_enough && row_max == 0 && failures_in_row_ >= options_.failures_max &&
             !std::exchange(has_warned_of_failures_, true)) {
    warn_of_breaker(fmt::format("does not open although its last {} calls have failed, because they "
                                "did not fit into its .window", failures_in_row_),
                    ".consecutive_failures_max");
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
  is_on_trial_ = false;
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
  return is_on_trial_ || now >= retry_at_ ? State::half_open : State::open;
}

}  // namespace troupe::actors
