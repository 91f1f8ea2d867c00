#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "protocol/work_protocol.hpp"

// The states in which users see a job, and what each order does in them. Pure functions.

namespace troupe::node {

enum class JobPhase : std::uint8_t {
  scheduled,
  blocked,
  waiting,
  running,
  failing,
  paused,
  succeeded,
  failed,
  cancelled,
};
/// As in replies, by JobPhase.
inline constexpr std::array<std::string_view, 9> job_phase_names{
    "scheduled", "blocked",   "waiting", "running",  "failing",
    "paused",    "succeeded", "failed",  "cancelled"};

[[nodiscard]] constexpr std::string_view to_string(JobPhase phase) {
  return job_phase_names.at(static_cast<std::size_t>(phase));
}
/// A state that only a later release knows counts as waiting.
[[nodiscard]] constexpr JobPhase job_phase_named(std::string_view name) {
  const auto at = std::ranges::find(job_phase_names, name) - job_phase_names.begin();
  return at < std::ssize(job_phase_names) ? static_cast<JobPhase>(at) : JobPhase::waiting;
}
[[nodiscard]] inline JobPhase phase_of(const control::JobStatus& job) {
  return job_phase_named(job.state);
}
/// Deliveries and reminders have some of the same states.
[[nodiscard]] inline JobPhase phase_of(const control::WorkRow& row) {
  return job_phase_named(row.state);
}

/// Before or after its end.
[[nodiscard]] inline bool is_cancelled(const control::JobStatus& job) {
  return job.is_cancelled || phase_of(job) == JobPhase::cancelled;
}
/// Whether a plan lets the job not begin yet.
[[nodiscard]] constexpr bool is_held(JobPhase phase) {
  return phase == JobPhase::scheduled || phase == JobPhase::blocked;
}
/// Whether only a worker or a backoff is awaited, so that a pause holds the job.
[[nodiscard]] constexpr bool is_queued(JobPhase phase) {
  return phase == JobPhase::waiting || phase == JobPhase::failing;
}

enum class JobOrder : std::uint8_t { cancel, retry };
enum class JobEffect : std::uint8_t {
  none,
  cancel,
  resume,  ///< its backoff ends
  renew,   ///< it gets new attempts
};

/// The place of the job decides only how the effect is stored.
[[nodiscard]] inline JobEffect effect_of(JobOrder order, const control::JobStatus& job) {
  const bool cancels = order == JobOrder::cancel;
  // A cancelled job may get its result much later, and no order must depend on that.
  switch (job.is_cancelled ? JobPhase::cancelled : phase_of(job)) {
    case JobPhase::scheduled:
    case JobPhase::blocked:
    case JobPhase::running: return cancels ? JobEffect::cancel : JobEffect::none;
    case JobPhase::waiting:
    case JobPhase::failing:
    case JobPhase::paused:
      if (cancels) {
        return JobEffect::cancel;
      }
      return job.next_time ? JobEffect::resume : JobEffect::none;
    case JobPhase::failed:
    case JobPhase::cancelled: return cancels ? JobEffect::none : JobEffect::renew;
    case JobPhase::succeeded: break;
  }
  return JobEffect::none;
}

}  // namespace troupe::node
