#include "actors/rules/supervision.hpp"

#include <algorithm>

#include "base/backoff.hpp"

namespace troupe::actors {

namespace {

RestartPolicy filled(RestartPolicy given, std::uint32_t restarts_max, base::Duration backoff_min,
                     base::Duration backoff_max) {
  given.restarts_max = given.restarts_max.value_or(restarts_max);
  backoff_min = given.backoff_min.value_or(backoff_min);
  given.backoff_min = backoff_min;
  given.backoff_max = given.backoff_max.value_or(std::max(backoff_min, backoff_max));
  return given;
}

}  // namespace

RestartPolicy with_defaults(RestartPolicy given) {
  return filled(given, RestartPolicy::restarts_max_default, std::chrono::milliseconds{100},
                std::chrono::seconds{10});
}

RestartPolicy worker_restarts(RestartPolicy given) {
  given.restart = Restart::permanent;
  return filled(given, RestartPolicy::restarts_unlimited, std::chrono::milliseconds{10},
                std::chrono::seconds{1});
}

RestartTracker::Decision RestartTracker::on_exit(ExitReason reason, base::TimePoint now,
                                                 base::Random& random, FailureCause cause) {
  if (policy_.restart == Restart::temporary ||
      (policy_.restart == Restart::transient && reason == ExitReason::stopped)) {
    return {Action::stop, base::Duration::zero()};
  }
  if (reason == ExitReason::node_lost) {
    all_.alive_since = own_.alive_since = now;
    return {Action::restart, base::Duration::zero()};
  }
  if (policy_.restarts_max != RestartPolicy::restarts_unlimited) {
    while (!restarts_.empty() && now - restarts_.front() >= policy_.window) {
      restarts_.pop_front();
    }
    if (restarts_.size() >= policy_.restarts_max) {
      return {Action::escalate, base::Duration::zero()};
    }
    restarts_.push_back(now);
  }
  base::Random same_jitter = random;
  const base::Duration full = extend(all_, now, random);
  base::Duration delay{0};
  if (cause == FailureCause::itself) {
    delay = extend(own_, now, same_jitter);
  } else if (cause == FailureCause::caller) {
    Streak first{now};
    delay = extend(first, now, same_jitter);
  }
  // The next failure may come sooner by the time that was saved. That must not end the child.
  for (base::TimePoint& restart : restarts_) {
    restart -= full - delay;
  }
  return {Action::restart, delay};
}

base::Duration RestartTracker::extend(Streak& streak, base::TimePoint now,
                                      base::Random& random) const {
  if (now - streak.alive_since >= policy_.stable_after) {
    streak.failures = 0;
  }
  streak.failures = std::min(streak.failures, RestartPolicy::restarts_unlimited - 1) + 1;
  const base::Backoff backoff{*policy_.backoff_min, *policy_.backoff_max, policy_.jitter};
  const base::Duration delay = backoff.delay(streak.failures, random);
  // With the full backoff, this message would have waited for the last restart. A default mailbox
  // full of bad ones would have taken a little more than a day.
  constexpr base::Duration backlog_max = std::chrono::hours{28};
  streak.alive_since = base::later(std::clamp(streak.alive_since, now, now + backlog_max), delay);
  return delay;
}

}  // namespace troupe::actors
