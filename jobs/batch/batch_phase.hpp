#pragma once

#include <cstdint>

#include "base/errors.hpp"
#include "jobs/batch/batch_fields.hpp"

// The phases of a batch, and the steps between them. Pure functions.
//
// No phase is stored. It follows from the flags of BatchFields::Status, which only these steps
// change. Each step checks its precondition.

namespace troupe::node {

enum class BatchPhase : std::uint8_t {
  absent,     ///< it was never submitted, or has expired
  open,       ///< its client has further jobs
  complete,   ///< all its jobs are submitted
  cancelled,  ///< no job begins, and none is added
  cut_short,  ///< it was cancelled while it was open, and retried. It ends, but never succeeds
  accepted,   ///< it is over, and an operator lets its followers begin despite its failed jobs
};
[[nodiscard]] BatchPhase phase_of(const BatchFields& batch);

/// Whether a submit may add jobs.
[[nodiscard]] bool takes_jobs(BatchPhase phase);
/// Whether it has jobs left, or could get further ones.
[[nodiscard]] bool can_be_cancelled(const BatchFields& batch);
/// Whether all that its client meant to submit has replied. No command changes such a batch.
[[nodiscard]] bool has_succeeded(const BatchFields& batch);
/// Fails with `malformed`, and names the invariant.
[[nodiscard]] base::Result<void> check_invariants(const BatchFields& batch);

// The steps.

/// A part adds jobs. Requires takes_jobs().
void extend_batch(BatchFields& batch);
/// The last part has come.
void complete_batch(BatchFields& batch);
/// Requires can_be_cancelled().
void cancel_batch(BatchFields& batch);
/// Jobs get new attempts, which undoes a cancel and an acceptance.
void revive_batch(BatchFields& batch);
/// Requires a finished batch that has started, and lacks no job.
void accept_batch(BatchFields& batch);

// The end.

/// The stage of a run that has not succeeded makes its schedule a follower before it expires, or
/// the run would pass for a success. This is the name of that actor. Empty if nothing is to do.
[[nodiscard]] std::string schedule_to_tell(const BatchFields& batch);
/// Whether its retention is over, and each follower has said that it needs the batch no longer.
[[nodiscard]] bool has_batch_expired(const BatchFields& batch, base::WallTime now);

/// Whether the actor of these stored fields would do nothing but erase them.
[[nodiscard]] bool may_delete_batch(base::ByteView fields, base::WallTime now);

}  // namespace troupe::node
