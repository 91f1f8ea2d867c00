#pragma once

#include <cstdint>

#include "base/job_state.hpp"
#include "protocol/work_protocol.hpp"

// What each command does in the states of a job. Pure functions.

namespace troupe::node {

using base::JobState;

[[nodiscard]] inline JobState phase_of(const control::JobStatus& job) {
  return base::job_state_named(job.state);
}
/// Deliveries and reminders have some of the same states.
[[nodiscard]] inline JobState phase_of(const control::WorkRow& row) {
  return base::job_state_named(row.state);
}

/// Before or after its end.
[[nodiscard]] inline bool is_cancelled(const control::JobStatus& job) {
  return job.is_cancelled || phase_of(job) == JobState::cancelled;
}
/// Whether a plan lets the job not begin yet.
[[nodiscard]] constexpr bool is_held(JobState phase) {
  return phase == JobState::scheduled || phase == JobState::blocked;
}
/// Whether only a worker or a backoff is awaited, so that a pause holds the job.
[[nodiscard]] constexpr bool is_queued(JobState phase) {
  return phase == JobState::waiting || phase == JobState::failing;
}

enum class JobCommand : std::uint8_t { cancel, retry };
enum class JobEffect : std::uint8_t {
  none,
  cancel,
  resume,  ///< its backoff ends
  renew,   ///< it gets new attempts
};

/// The location of the job decides only how the effect is stored.
[[nodiscard]] inline JobEffect effect_of(JobCommand command, const control::JobStatus& job) {
  const bool cancels = command == JobCommand::cancel;
  // A cancelled job may get its result much later, and no command must depend on that.
  switch (job.is_cancelled ? JobState::cancelled : phase_of(job)) {
    case JobState::scheduled:
    case JobState::blocked:
    case JobState::behind_failure:
    case JobState::running: return cancels ? JobEffect::cancel : JobEffect::none;
    case JobState::waiting:
    case JobState::failing:
    case JobState::paused:
      if (cancels) {
        return JobEffect::cancel;
      }
      return job.next_time ? JobEffect::resume : JobEffect::none;
    case JobState::failed:
    case JobState::cancelled: return cancels ? JobEffect::none : JobEffect::renew;
    case JobState::succeeded: break;
  }
  return JobEffect::none;
}

}  // namespace troupe::node
