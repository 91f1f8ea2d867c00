#pragma once

#include <string>
#include <string_view>

#include "base/json/value.hpp"
#include "gateway/api/problem.hpp"
#include "protocol/batch_protocol.hpp"
#include "protocol/work_protocol.hpp"

// The answers of the routes for batches, jobs, pools and schedules. Each text is one line.

namespace troupe::node::gateway {

/// For the replies that answer_json.cpp lists at its end. A reply of a job that JSON cannot hold
/// becomes a failure with the reason "undecodable".
template <class Reply>
[[nodiscard]] std::string answer_json(const Reply& reply);
/// `batch` is the id of the result's batch.
[[nodiscard]] std::string result_json(const control::BatchResult& result, std::string_view batch);
/// Fails with 404 if the counts lack this pool, or with 503 if they are partial then.
[[nodiscard]] Checked<std::string> pool_json(const control::WorkLoadReply& load,
                                             const std::string& name);
/// `messages` is null for a key that may not read them. `check` is null if that has failed.
[[nodiscard]] std::string schedule_json(const control::ScheduleStatus& status,
                                        const control::ScheduleMessages* messages,
                                        const control::ScheduleCheck* check);

/// For #/components/schemas.
[[nodiscard]] base::json::Value::Object answer_schemas();

}  // namespace troupe::node::gateway
