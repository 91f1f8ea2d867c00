#pragma once

#include <string>
#include <string_view>

#include "gateway/api/problem.hpp"
#include "protocol/work_protocol.hpp"

// The JSON of the routes for the counts of pools, and for their failed jobs. openapi.cpp describes
// the same forms.

namespace troupe::node::gateway {

[[nodiscard]] std::string pools_json(const control::WorkLoadReply& load);
/// Fails with 404 if the counts lack this pool, or with 503 if they are partial then.
[[nodiscard]] Checked<std::string> pool_json(const control::WorkLoadReply& load,
                                             const std::string& name);
[[nodiscard]] std::string failed_jobs_json(const control::EndedJobs& page);

/// The body of POST /v1/pools/NAME/retry or /accept, without what the path says.
[[nodiscard]] Checked<control::SteerFailedJobs> parse_failed_jobs_step(std::string_view body);
[[nodiscard]] std::string failed_jobs_step_json(const control::FailedJobsSteered& step);

}  // namespace troupe::node::gateway
