#pragma once

#include <string>
#include <string_view>

#include "base/json/value.hpp"
#include "gateway/api/problem.hpp"
#include "protocol/batch_protocol.hpp"
#include "protocol/control_protocol.hpp"

// The JSON of the routes /v1/schedules. openapi.cpp describes the same forms.

namespace troupe::node::gateway {

/// The body of POST /v1/schedules, before its messages are checked.
struct PostedSchedule {
  std::string name{};
  control::SetSchedule terms{};  ///< without messages
  base::json::Value::List messages{};
  bool allows_unhosted = false;
};

[[nodiscard]] Checked<PostedSchedule> parse_schedule(std::string_view body);
/// Moves its messages into its terms.
[[nodiscard]] Checked<PostedSchedule> encode_schedule(const control::KindRow& pool,
                                                      PostedSchedule schedule);

// Each of these is one line.
/// `messages` is null for a key that may not read them. `check` is null if that has failed.
[[nodiscard]] std::string schedule_json(const control::ScheduleStatus& status,
                                        const control::ScheduleMessages* messages,
                                        const control::ScheduleCheck* check);
[[nodiscard]] std::string schedule_json(const control::ScheduleChanged& changed);
[[nodiscard]] std::string schedule_json(const control::ScheduleList& list);

}  // namespace troupe::node::gateway
