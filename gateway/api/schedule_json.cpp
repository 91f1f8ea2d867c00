#include "gateway/api/schedule_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"
#include "base/text/time_text.hpp"
#include "base/wire/record.hpp"
#include "gateway/api/batch_json.hpp"
#include "gateway/api/job_json.hpp"
#include "gateway/api/route.hpp"

namespace troupe::node::gateway {

namespace json = base::json;
using json::Value;

namespace {

/// The fields of a request.
struct NewSchedule {
  std::string name{};
  std::string cron{};
  std::string zone = control::SetSchedule{}.zone;
  std::string pool{};
  std::string message{};
  std::vector<std::string> messages{};  ///< only its name is used
  std::uint32_t attempts = 0;
  base::Duration backoff = control::ScheduleOptions{}.backoff;
  base::Duration timeout{};
  std::int8_t priority = 0;
  std::string key{};
  base::Duration retention = control::schedule_retention_default;
  std::optional<base::Duration> start_within{};
  std::uint32_t running_max = 0;
  bool overlap = false;
  bool free_stops = false;
  bool allow_unhosted = false;
  TROUPE_MESSAGE(NewSchedule, name, cron, zone, pool, message, messages, attempts, backoff, timeout,
                 priority, key, retention, start_within, running_max, overlap, free_stops,
                 allow_unhosted)
};

/// The options have the names and the forms that a request gives them.
Value::Object schedule_fields(const control::ScheduleStatus& status) {
  Value::List runs;
  for (const control::ScheduleRun& run : status.runs) {
    runs.emplace_back(Value::Object{{"due", base::exact_text(run.due)},
                                    {"outcome", run.outcome},
                                    {"batch", run.batch},
                                    {"why", run.why},
                                    {"ended", time_or_null(run.ended)},
                                    {"is_run_by_operator", run.is_run_by_operator}});
  }
  const control::ScheduleOptions& options = status.options;
  return {{"name", status.name},
          {"cron", status.cron},
          {"zone", status.zone},
          {"pool", status.to},
          {"message", status.message},
          {"attempts", std::uint64_t{options.attempts}},
          {"backoff", base::exact_text(options.backoff)},
          {"timeout", base::exact_text(options.timeout)},
          {"priority", options.priority},
          {"key", options.key},
          {"retention", base::exact_text(options.retention)},
          {"start_within", options.start_within == base::Duration{}
                               ? Value{}
                               : Value{base::exact_text(options.start_within)}},
          {"running_max", std::uint64_t{options.running_max}},
          {"overlap", options.overlaps},
          {"free_stops", options.free_stops},
          {"size", status.size},
          {"is_paused", status.is_paused},
          {"next_time", time_or_null(status.next_time)},
          {"skipped", status.skipped},
          {"created", base::exact_text(status.created)},
          {"runs", std::move(runs)}};
}

Value::Object checked_fields(const control::ScheduleStatus& status,
                             const control::ScheduleCheck* check) {
  Value::Object fields = schedule_fields(status);
  fields.push_back({"check", check != nullptr
                                 ? json::decode_value(base::to_wire_by_name(*check)).value()
                                 : Value{}});
  return fields;
}

}  // namespace

Checked<PostedSchedule> parse_schedule(std::string_view body) {
  auto payload = parse_body(body);
  if (!payload.ok()) {
    return payload.error();
  }
  Value::List messages = take_list(*payload, "messages").value_or(Value::List{});
  const auto fields = read_body_fields<NewSchedule>(*payload);
  if (!fields.ok()) {
    return fields.error();
  }
  if (fields->name.empty() || fields->cron.empty() || fields->pool.empty() ||
      fields->message.empty() || messages.empty()) {
    return Problem{
        400, "invalid_argument",
        "a schedule needs a name, a cron text, a pool, a message and a list of messages, "
        R"(such as {"name": "nightly", "cron": "0 3 * * *", "pool": "squares", )"
        R"("message": "Square", "messages": [{"number": 3}]})"};
  }
  if (std::max(fields->pool.size(), fields->message.size()) > base::record_name_bytes_max) {
    return Problem{400, "invalid_argument",
                   fmt::format("a name has at most {} bytes", base::record_name_bytes_max)};
  }
  if (const auto checked = check_schedule_name(fields->name); !checked.ok()) {
    return checked.error();
  }
  const auto start_within = start_within_of(fields->start_within);
  if (!start_within.ok()) {
    return start_within.error();
  }
  PostedSchedule schedule{.name = fields->name,
                          .messages = std::move(messages),
                          .allows_unhosted = fields->allow_unhosted};
  schedule.terms = {
      .to = fields->pool, .message = fields->message, .cron = fields->cron, .zone = fields->zone};
  schedule.terms.options = {.attempts = fields->attempts,
                            .backoff = fields->backoff,
                            .timeout = fields->timeout,
                            .priority = fields->priority,
                            .key = fields->key,
                            .retention = fields->retention,
                            .start_within = *start_within,
                            .running_max = fields->running_max,
                            .overlaps = fields->overlap,
                            .free_stops = fields->free_stops};
  return schedule;
}

Checked<PostedSchedule> encode_schedule(const control::KindRow& pool, PostedSchedule schedule) {
  control::SetSchedule& order = schedule.terms;
  if (const auto checked = check_job_message(pool, order.message); !checked.ok()) {
    return checked.error();
  }
  std::size_t bytes = 0;
  for (const Value& fields : std::exchange(schedule.messages, {})) {
    auto job = encode_job(pool, order.message, fields, order.messages.size());
    if (!job.ok()) {
      return job.error();
    }
    bytes += job->value.bytes.size();
    order.messages.push_back(std::move(*job).body());
    // The refusal of the schedule would become 429, which tells a client to try again.
    if (order.messages.size() > control::batch_part_messages ||
        bytes > control::schedule_bytes_max) {
      return Problem{413, "limit_exceeded",
                     fmt::format("a schedule has at most {} messages, of {} bytes together; let it "
                                 "run one job that submits the others",
                                 control::batch_part_messages, control::schedule_bytes_max)};
    }
  }
  return schedule;
}

std::string schedule_json(const control::ScheduleStatus& status,
                          const control::ScheduleMessages* messages,
                          const control::ScheduleCheck* check) {
  std::string text = json::to_json(checked_fields(status, check));
  text.pop_back();
  if (messages == nullptr) {
    return text + R"(,"messages":null})";
  }
  std::string list;
  for (const base::Bytes& message : messages->messages) {
    list.append(list.empty() ? "" : ",").append(reply_json(message).value_or("null"));
  }
  return fmt::format(R"({},"messages":[{}]}})", text, list);
}

std::string schedule_json(const control::ScheduleChanged& changed) {
  return json::to_json(Value::Object{{"is_new", changed.is_new},
                                     {"is_changed", changed.is_changed},
                                     {"status", schedule_fields(changed.status)}});
}

std::string schedule_json(const control::ScheduleList& list) {
  Value::List schedules;
  for (std::size_t at = 0; at < list.schedules.size(); ++at) {
    schedules.emplace_back(
        checked_fields(list.schedules[at], at < list.checks.size() ? &list.checks[at] : nullptr));
  }
  return json::to_json(
      Value::Object{{"schedules", std::move(schedules)},
                    {"next", list.next},
                    {"unknown", Value::List(list.unknown.begin(), list.unknown.end())}});
}

}  // namespace troupe::node::gateway
