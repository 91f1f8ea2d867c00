#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "actors/actor_system.hpp"
#include "node/work_protocol.hpp"

// What a node knows of jobs and deliveries without visiting a sender, and the sums of that.

namespace troupe::node {

/// Of the senders on this node.
[[nodiscard]] control::WorkLoadReply own_work_load(actors::ActorSystem& system);
/// Of the workers on this node, in any order. See control::WorkFilter::receiver.
[[nodiscard]] control::RunningJobsReply own_running_jobs(actors::ActorSystem& system,
                                                         const std::string& receiver);

[[nodiscard]] control::WorkLoadReply merge_work_loads(
    const std::vector<control::WorkLoadReply>& parts);
[[nodiscard]] control::RunningJobsReply merge_running_jobs(
    std::vector<control::RunningJobsReply> parts, std::size_t limit);

}  // namespace troupe::node
