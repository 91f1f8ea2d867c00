#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace troupe::base {

/// The state of a job in each list, count, metric and stored mark. Deliveries and reminders have
/// some of the same.
enum class JobState : std::uint8_t {
  waiting,
  running,
  failing,         ///< it has failed, and waits for its next attempt
  paused,          ///< its batch or its pool is
  scheduled,       ///< its delay is not over
  blocked,         ///< its batch waits for an earlier stage
  behind_failure,  ///< the same, but that takes an operator. Only counts tell the two apart
  succeeded,
  failed,
  cancelled,
};
/// So many states, from the first one on, are those of a job that has not ended.
inline constexpr std::size_t open_job_states = static_cast<std::size_t>(JobState::succeeded);
inline constexpr std::array<std::string_view, 10> job_state_names{
    "waiting", "running",        "failing",   "paused", "scheduled",
    "blocked", "behind_failure", "succeeded", "failed", "cancelled"};
/// Those that a single job can show, in the order of its life.
inline constexpr std::array shown_job_states{
    JobState::scheduled, JobState::blocked, JobState::waiting,
    JobState::running,   JobState::failing, JobState::paused,
    JobState::succeeded, JobState::failed,  JobState::cancelled};

[[nodiscard]] constexpr std::string_view to_string(JobState state) {
  return job_state_names.at(static_cast<std::size_t>(state));
}
/// A state that only a later release knows counts as waiting.
[[nodiscard]] constexpr JobState job_state_named(std::string_view name) {
  const auto at = std::ranges::find(job_state_names, name) - job_state_names.begin();
  return at < std::ssize(job_state_names) ? static_cast<JobState>(at) : JobState::waiting;
}
[[nodiscard]] constexpr bool has_ended(JobState state) {
  return state >= JobState::succeeded;
}

}  // namespace troupe::base
