#pragma once

#include <cstdint>
#include <string>

#include "clients/cpp/client_options.hpp"
#include "protocol/work_protocol.hpp"

// Requests about the jobs of pools. They block, and throw ClientError.

namespace troupe::clients {

/// Takes all steps of the command, and returns how many jobs it has changed.
std::uint64_t steer_failed_jobs(const Session& session, node::control::SteerFailedJobs command);

/// See Client::logs().
[[nodiscard]] std::string read_job_output(const Session& session,
                                          const node::control::ReadOutput& request);

}  // namespace troupe::clients
