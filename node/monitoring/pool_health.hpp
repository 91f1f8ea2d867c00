#pragma once

#include <vector>

#include "protocol/work_protocol.hpp"

// The one verdict on a pool or another receiver, for `troupe why` and the dashboard. Pure
// functions.

namespace troupe::node {

inline constexpr std::uint32_t running_jobs_judged = 1'000;

/// Sets `health` and `causes`. `runs` are the receiver's running jobs, or the longest of them.
/// With `is_partial`, the figures are lower bounds.
void judge_health(control::ReceiverLoad& load, const std::vector<control::RunningJob>& runs,
                  bool is_partial);
/// Corrects the result for a receiver that is known to need workers, and to have none. The figures
/// alone do not tell it from a single actor that gets jobs. `has_messages`: asks or tells wait.
void judge_without_workers(control::ReceiverLoad& load, bool has_messages);
/// Sets `health` and `causes` for each receiver.
void judge_health(control::WorkLoadReply& load, control::RunningJobsReply runs);

}  // namespace troupe::node
