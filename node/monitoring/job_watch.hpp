#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "actors/actor_system.hpp"
#include "protocol/work_protocol.hpp"

// What a node knows of jobs and deliveries without visiting a sender, and the sums of that.

namespace troupe::node {

struct WorkerCount {
  std::uint64_t all = 0;
  std::uint64_t busy = 0;  ///< with a job, an ask or a tell
};
/// By actors::WorkCounters::group_of().
using WorkerCounts = std::map<std::string, WorkerCount>;

/// Of the senders and the workers on this node. A pool that has only a rule must match `receiver`.
[[nodiscard]] control::WorkLoadReply own_work_load(actors::ActorSystem& system,
                                                   const WorkerCounts& workers,
                                                   const std::string& receiver);
/// Both shares together, for the receivers that match.
[[nodiscard]] control::WorkLoadReply whole_work_load(actors::ActorSystem& system,
                                                     const control::WorkLoadReply& awake,
                                                     const control::WorkLoadReply& marked,
                                                     const std::string& receiver);
/// Of all pools.
[[nodiscard]] std::uint64_t open_jobs(const control::WorkLoadReply& load);
/// Of the workers on this node, in any order. See control::WorkFilter::receiver.
[[nodiscard]] control::RunningJobsReply own_running_jobs(actors::ActorSystem& system,
                                                         const std::string& receiver);

void add_receiver_load(control::ReceiverLoad& sum, const control::ReceiverLoad& row);
[[nodiscard]] control::WorkLoadReply merge_work_loads(
    const std::vector<control::WorkLoadReply>& parts);
[[nodiscard]] control::RunningJobsReply merge_running_jobs(
    std::vector<control::RunningJobsReply> parts, std::size_t limit);

}  // namespace troupe::node
