#include "actors/cell/parts/restarts.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

void Restarts::set_policy(const RestartPolicy& policy) {
  policy_ = policy;
  tracker_.reset();
}

void Restarts::note_crash(Blame blame) {
  // Stored work has a backoff of its own, and one bad job says nothing about the next. The messages
  // of a pool all have an asker. Those of a worker's timers, which would fail in a loop, have none.
  is_pardoned_ =
      ((blame.is_stored_work || blame.has_bad_data) && policy_.restart != Restart::temporary) ||
      (blame.is_request && is_worker_);
  if (blame.is_from_other) {
    cause_ = FailureCause::caller;
  }
}

bool Restarts::take_pardon() {
  return std::exchange(is_pardoned_, false);
}

RestartTracker::Decision Restarts::decide(Failure failure, base::TimePoint now,
                                          base::Random& random) {
  constexpr std::uint32_t quick_restarts_max = 32;  // between two pauses
  if (!tracker_) {
    tracker_.emplace(policy_, now);
  }
  if (cause_ == FailureCause::caller) {
    // Only mail that has waited through a pause is spared further ones. Otherwise an actor whose
    // start brings it bad messages would spin.
    if (quick_restarts_ > 0 && failure.queued > 0) {
      --quick_restarts_;
      cause_ = FailureCause::caller_in_a_queue;
    } else {
      quick_restarts_ = std::min(failure.queued, quick_restarts_max);
    }
  }
  RestartTracker::Decision decision = tracker_->on_exit(failure.reason, now, random, cause_);
  // By default four failed starts fit into the window. If a stall has spread them, the backoff
  // would outgrow it: the actor would restart for ever, and keep its slot from moving.
  if (decision.action == RestartTracker::Action::restart && failure.reason == ExitReason::crashed &&
      cause_ == FailureCause::itself && failure.never_starts &&
      with_defaults(policy_) == with_defaults({.restart = policy_.restart})) {
    decision.action = RestartTracker::Action::escalate;
  }
  return decision;
}

}  // namespace troupe::actors
