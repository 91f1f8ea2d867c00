#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/json/value.hpp"
#include "gateway/api/problem.hpp"
#include "protocol/work_protocol.hpp"

// The JSON of the routes that job_routes.hpp answers. openapi.cpp describes the same forms.

namespace troupe::node::gateway {

[[nodiscard]] base::json::Value time_or_null(const std::optional<base::WallTime>& time);

/// Fails unless the body is empty, or an object without fields.
[[nodiscard]] Checked<void> check_no_fields(std::string_view body);
/// The body of POST /v1/pools/NAME/limit, as an order without its pool.
[[nodiscard]] Checked<control::SteerPool> parse_limits(std::string_view body);

// Each of these is one line.
/// A reply that JSON cannot hold is null, and the job has the reason "undecodable".
[[nodiscard]] std::string job_json(const control::JobStatus& job);
[[nodiscard]] std::string job_json(const control::JobSteered& steered);
[[nodiscard]] std::string job_json(const control::PoolSteered& steered);
[[nodiscard]] std::string job_json(const std::vector<control::JobFailures>& groups);

}  // namespace troupe::node::gateway
