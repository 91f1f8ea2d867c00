#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "actors/durable/retry.hpp"
#include "actors/durable/work_owner.hpp"
#include "actors/state/job_messages.hpp"

// What a job's failed attempts have cost, and what follows for its next one. A job that hangs or
// ends its process must not take all workers, one attempt after the other.

namespace troupe::actors {

class OutboxEntries;
struct OutboxItem;

/// With so many handlers that ignore their time limit and still run, a job waits.
inline constexpr std::size_t left_handlers_max = 3;
/// From so many lost workers on, a job pauses ever longer.
inline constexpr std::uint32_t quick_losses_max = 3;
/// For GiveUp::if_hopeless. From a backoff of a second, these failures take about 13 hours.
inline constexpr std::uint32_t job_failures_max = 25;
inline constexpr base::Duration hopeless_backoff_max = std::chrono::hours{1};
/// More than Blame::suspect_wait, which counts from the offer. A sender that slept earlier would
/// withdraw the offer each time, and that wait would never end.
inline constexpr base::Duration job_hold_max = std::chrono::minutes{6};

/// Adds the job's run to its AttemptLog, unless its handler has not begun. A lost one has the state
/// `unknown`. Precedes end_run().
void log_attempt(OutboxEntry& entry, const RunReport& report, base::WallTime now);
/// Whether a deployment has stopped the run, and the job need not count that as an attempt.
[[nodiscard]] bool is_free_stop(const OutboxEntry& entry, const RunReport& report);
/// The runner has reported that the job's run has failed or timed out. Precedes end_run().
[[nodiscard]] FailedTry note_failed_run(OutboxEntry& entry, const RunReport& report);
/// The worker of the job's run was lost.
[[nodiscard]] FailedTry note_lost_run(OutboxEntry& entry, const std::string& why);
/// Whether the job must not begin again. Only its own failures count, and not deaths, deployments
/// or RetryAfter. Its present run counts only with `has_run_failed`.
[[nodiscard]] bool is_given_up(const OutboxEntry& entry, GiveUp rule, bool has_run_failed = false);
/// How a job ends that has no further attempt. `why` is its last failure.
[[nodiscard]] DeliveryEnd attempts_used_end(const OutboxEntry& entry, GiveUp rule,
                                            const std::string& why, bool has_timed_out = false);
/// See JobOffer::interrupted.
[[nodiscard]] std::optional<InterruptedRun> interrupted_run_of(const OutboxEntry& entry);
/// For operators. Completes "the job is …". Empty for JobHold::none.
[[nodiscard]] std::string_view hold_text(JobHold hold);

/// Asks the runners of the job's stopped runs whose handlers have returned. Calls `then` once with
/// those runs, on any thread.
void find_returned_handlers(WorkOwner& owner, const JobSetbacks& setbacks,
                            std::function<void(std::vector<std::uint64_t>)> then);
/// Forgets those runs. If there are none, it tells operators why the job waits, and returns false.
bool note_returned_handlers(OutboxEntries& entries, OutboxItem& item,
                            const std::vector<std::uint64_t>& runs);

}  // namespace troupe::actors
