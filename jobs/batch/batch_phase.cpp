#include "jobs/batch/batch_phase.hpp"

#include "base/check.hpp"

namespace troupe::node {

BatchPhase phase_of(const BatchFields& batch) {
  const BatchFields::Status& status = batch.status;
  if (status.id.empty()) {
    return BatchPhase::absent;
  }
  if (status.is_accepted) {
    return BatchPhase::accepted;
  }
  if (status.is_cancelled) {
    return BatchPhase::cancelled;
  }
  if (status.is_cut_short) {
    return BatchPhase::cut_short;
  }
  return status.is_closed ? BatchPhase::complete : BatchPhase::open;
}

bool takes_jobs(BatchPhase phase) {
  return phase == BatchPhase::absent || phase == BatchPhase::open || phase == BatchPhase::cut_short;
}

bool can_be_cancelled(const BatchFields& batch) {
  const BatchPhase phase = phase_of(batch);
  return phase != BatchPhase::absent && (!batch.is_finished() || takes_jobs(phase));
}

bool has_succeeded(const BatchFields& batch) {
  return phase_of(batch) == BatchPhase::complete && batch.is_finished() && batch.status.failed == 0;
}

base::Result<void> check_invariants(const BatchFields& batch) {
  const BatchFields::Status& status = batch.status;
  const auto broken = [](const char* invariant) {
    return base::Error{base::Errc::malformed, invariant};
  };
  if ((status.is_cancelled || status.is_cut_short) && !status.is_closed) {
    return broken("a cancel closes a batch");
  }
  if (status.is_accepted && (!status.is_over() || status.is_cut_short || batch.is_held())) {
    return broken("an accepted batch has run to its end");
  }
  if (batch.failures.begin > batch.retried_failures ||
      batch.retried_failures > batch.failures.end || status.failed > batch.failures.end) {
    return broken("each failed job has its message");
  }
  if (status.replied + status.failed + batch.stored_jobs() > status.size) {
    return broken("a job has one place or one result");
  }
  return {};
}

void extend_batch(BatchFields& batch) {
  TROUPE_CHECK(takes_jobs(phase_of(batch)), "only an incomplete batch gets further jobs");
  batch.status.is_closed = batch.status.is_cut_short = false;
}

void complete_batch(BatchFields& batch) {
  TROUPE_CHECK(phase_of(batch) != BatchPhase::absent, "the first part creates the batch");
  batch.status.is_closed = true;
  batch.status.is_cut_short = false;
}

void cancel_batch(BatchFields& batch) {
  TROUPE_CHECK(can_be_cancelled(batch), "a cancel takes no end back");
  // The jobs that it has now must never pass for all of them (G23).
  batch.status.is_cut_short = batch.status.is_cut_short || !batch.status.is_closed;
  batch.status.is_closed = batch.status.is_cancelled = true;
}

void revive_batch(BatchFields& batch) {
  TROUPE_CHECK(phase_of(batch) != BatchPhase::absent, "only a stored batch is retried");
  batch.status.is_cancelled = batch.status.is_accepted = false;
}

void accept_batch(BatchFields& batch) {
  TROUPE_CHECK(batch.is_finished() && !batch.is_held() && !batch.status.is_cut_short,
               "an operator accepts only failures that are known");
  batch.status.is_accepted = true;
}

}  // namespace troupe::node
