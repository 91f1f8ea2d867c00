#include "gateway/api/request_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "base/wire/record.hpp"
#include "gateway/api/json_fields.hpp"
#include "gateway/api/route.hpp"
#include "protocol/batch_messages.hpp"

namespace troupe::node::gateway {

namespace json = base::json;
using json::Value;

namespace {

/// What batches and schedules have in common.
struct NewJobs : control::JobOptions {
  std::string pool{};
  std::string message{};
  std::vector<std::string> messages{};  ///< only its name is used
  bool allow_unhosted = false;
  TROUPE_MESSAGE(NewJobs, pool, message, messages, allow_unhosted)
};
struct NewBatch : NewJobs {
  std::string id{};
  std::string after{};
  bool is_last = true;
  base::Duration delay{};
  std::optional<base::WallTime> start_at{};
  TROUPE_MESSAGE(NewBatch, id, after, is_last, delay, start_at)
};
struct NewSchedule : NewJobs {
  std::string name{};
  std::string cron{};
  std::string zone = control::SetSchedule{}.zone;
  bool overlap = false;
  TROUPE_MESSAGE(NewSchedule, name, cron, zone, overlap)
};
struct PoolLimits {
  std::optional<std::uint32_t> running_jobs_max{};
  std::optional<double> jobs_per_second{};
  bool reset = false;
  TROUPE_MESSAGE(PoolLimits, running_jobs_max, jobs_per_second, reset)
};
struct AcceptStep {
  bool dry_run = false;
  std::string after{};
  TROUPE_MESSAGE(AcceptStep, dry_run, after)
};
struct RetryStep : AcceptStep {
  std::string failure{};
  std::optional<base::WallTime> since{};
  std::optional<base::WallTime> until{};
  TROUPE_MESSAGE(RetryStep, failure, since, until)
};
struct BatchesToCancel {
  std::string prefix{};
  bool dry_run = false;
  TROUPE_MESSAGE(BatchesToCancel, prefix, dry_run)
};

template <class Fields>
Checked<Fields> parse_body_fields(std::string_view body) {
  const auto payload = parse_body(body);
  return payload.ok() ? read_body_fields<Fields>(*payload) : payload.error();
}

Checked<void> check_new_jobs(const NewJobs& fields) {
  if (std::max(fields.pool.size(), fields.message.size()) > base::record_name_bytes_max) {
    return bad_request(fmt::format("a name has at most {} bytes", base::record_name_bytes_max));
  }
  // On the wire 0 means no limit, which is the opposite of a time that has run out.
  if (fields.start_within == base::Duration{}) {
    return bad_request("start_within: no job can begin in no time; for no limit, leave it out");
  }
  return {};
}

/// Counts without parsing. Each value but the outermost follows one of three signs.
std::size_t count_inner_values(std::string_view text) {
  std::size_t count = 0;
  bool is_in_string = false;
  bool is_escaped = false;
  for (const char c : text) {
    if (std::exchange(is_escaped, false)) {
      continue;
    }
    is_escaped = c == '\\';
    is_in_string = is_in_string != (c == '"');
    count += !is_in_string && (c == ',' || c == '[' || c == '{') ? 1 : 0;
  }
  return count;
}

/// `ids` is the field `after`, if that is a list.
Checked<control::BatchPlan> plan_of_batch(const NewBatch& fields, const Value::List& ids) {
  control::BatchPlan plan{.delay = fields.delay, .start_at = fields.start_at};
  std::size_t bytes = 0;
  for (const Value& id : ids) {
    if (id.text() == nullptr || !check_batch_id(*id.text()).ok()) {
      return bad_request(fmt::format("after[{}]: it must be the id of a batch", plan.after.size()));
    }
    bytes += id.text()->size();
    plan.after.push_back(*id.text());
  }
  // The refusal of the batch would become 429, which tells a client to try again.
  if (ids.size() > control::batch_after_max || bytes > control::batch_after_bytes_max) {
    return Problem{413, "limit_exceeded",
                   fmt::format("`after` has at most {} ids, of {} bytes together; let several "
                               "batches wait for a part of them each",
                               control::batch_after_max, control::batch_after_bytes_max)};
  }
  return plan;
}

Checked<std::string> id_of_batch(const NewBatch& fields, bool has_id, const MessageText& text) {
  if (!text.idempotency_key && !has_id) {
    if (fields.after.empty()) {
      return std::string{};
    }
    return bad_request(std::string{"a part with `after` needs the id of its batch"} +
                       after_as_list_advice);
  }
  std::string id{text.idempotency_key ? unquoted_key(*text.idempotency_key) : fields.id};
  if (has_id && id != fields.id) {
    return bad_request("Idempotency-Key: it differs from the field 'id'");
  }
  TROUPE_RETURN_IF_ERROR(check_batch_id(id));
  return id;
}

/// Takes the elements out of the list with this name. Empty if the payload has no such list.
std::optional<Value::List> take_list(Value& payload, std::string_view name) {
  auto* object = std::get_if<Value::Object>(&payload.data);
  if (object == nullptr) {
    return std::nullopt;
  }
  const auto field = std::ranges::find(*object, name, &Value::Field::name);
  if (field == object->end() || field->value.list() == nullptr) {
    return std::nullopt;
  }
  Value::List list = std::move(std::get<Value::List>(field->value.data));
  object->erase(field);
  return list;
}

/// Fails unless the pool has this message, and it may be a job.
Checked<void> check_job_message(const control::KindRow& pool, const std::string& message) {
  const auto row = find_message(pool, message);
  if (!row.ok()) {
    // The answer lists only the messages that would do, if there are any.
    control::KindRow jobs = pool;
    std::erase_if(jobs.messages, [&](const auto& one) { return !may_be_job(pool, one); });
    return jobs.messages.empty() ? row.error() : find_message(jobs, message).error();
  }
  if (*row != nullptr && !may_be_job(pool, **row)) {
    return bad_request(message +
                       " cannot be a job: that may run again, so its message must be "
                       "idempotent, and its reply no stream");
  }
  return {};
}

/// `at` is its index in `messages`.
Checked<base::CompactValue> encode_job(const control::KindRow& pool, const std::string& message,
                                       const Value& fields, std::size_t at) {
  auto job = fields.object() != nullptr
                 ? encode_fields(pool, message, fields)
                 : bad_request("it must be an object with the message's fields");
  if (job.ok() && job->bytes.size() > control::batch_value_bytes_max) {
    job = Problem{413, "limit_exceeded",
                  fmt::format("it takes {} bytes, and may take {}: keep the data in a file or an "
                              "object store, and pass its path or URL",
                              job->bytes.size(), control::batch_value_bytes_max)};
  }
  if (!job.ok()) {
    Problem problem = job.error();
    problem.detail.insert(0, fmt::format("messages[{}]: ", at));
    return problem;
  }
  if (!pool.messages.empty()) {
    job->leave_types_to_receiver();
  }
  return job;
}

/// The jobs are in troupe.BatchJobs, which depends on the kinds. So this schema stays open.
template <class Fields>
void list_options(JsonFields& out, const Fields& fields) {
  out.add_all(fields, {{"pool", ""}, {"message", ""}, {"messages", ""}});
  out.set_keyword("additionalProperties", {});
  explain_job_options(out);
  out.explain({{"allow_unhosted", "The pool need not exist yet"}});
}

void list_fields(JsonFields& out, const NewBatch& fields) {
  out.call("BatchOptions");
  list_options(out, fields);
  out.explain(
      {{"id", "With an id, the request may be repeated"},
       {"is_last", "False if another part follows"},
       {"after", "`next` of the part before, or the batches that must succeed first",
        R"({"oneOf": [{"type": "string"}, {"type": "array", "items": {"type": "string"}}]})"},
       {"start_at", "Instead of a delay"}});
}

void list_fields(JsonFields& out, const NewSchedule& fields) {
  out.call("ScheduleOptions");
  list_options(out, fields);
  out.set_keyword("required", Value::List{"name", "cron"});
  out.explain({{"cron", "Such as 0 3 * * *"},
               {"zone", "Such as UTC or Europe/Berlin"},
               {"overlap", "A run begins although the last one is not over"}});
}

void list_fields(JsonFields& out, const PoolLimits& fields) {
  out.add_all(fields);
  out.set_keyword("minProperties", 1);
  out.explain({{"running_jobs_max", "0: no limit"},
               {"jobs_per_second", "0: no limit"},
               {"reset", "First goes back to the program's values"}});
}

void list_fields(JsonFields& out, const BatchesToCancel& fields) {
  out.add_all(fields);
  out.set_keyword("required", Value::List{"prefix"});
}

}  // namespace

Checked<control::CancelWork> parse_cancel_of_prefix(std::string_view body) {
  const auto fields = parse_body_fields<BatchesToCancel>(body);
  TROUPE_RETURN_IF_ERROR(fields);
  // An empty one, as of a variable that is not set, would cancel every batch.
  if (fields->prefix.empty() || fields->prefix.size() > control::batch_id_bytes_max) {
    return bad_request(fmt::format(
        R"(give the beginning of the ids, in 1 to {} bytes, such as {{"prefix": "film-7/"}})",
        control::batch_id_bytes_max));
  }
  return control::CancelWork{.filter = {.sender = control::batch_prefix + fields->prefix},
                             .all = true,
                             .is_dry_run = fields->dry_run};
}

Checked<PostedBatch> parse_batch(const MessageText& text) {
  if (text.json.size() > batch_body_values_max &&
      count_inner_values(text.json) > batch_body_values_max) {
    return Problem{413, "limit_exceeded",
                   fmt::format("a body has at most {} values; send the batch in parts, with "
                               "`is_last` and `after`",
                               batch_body_values_max)};
  }
  auto payload = parse_body(text.json);
  TROUPE_RETURN_IF_ERROR(payload);
  auto messages = take_list(*payload, "messages");
  // As a text, `after` names the part before this one. As a list, it names other batches.
  const Value::List awaited = take_list(*payload, "after").value_or(Value::List{});
  const auto fields = messages ? read_body_fields<NewBatch>(*payload) : NewBatch{};
  TROUPE_RETURN_IF_ERROR(fields);
  if (!messages || fields->pool.empty() || fields->message.empty()) {
    return bad_request(
        "a batch needs a pool, a message and a list of messages, such as "
        R"({"pool": "squares", "message": "Square", "messages": [{"number": 3}]})");
  }
  TROUPE_RETURN_IF_ERROR(check_new_jobs(*fields));
  auto id = id_of_batch(*fields, payload->find("id") != nullptr, text);
  TROUPE_RETURN_IF_ERROR(id);
  auto plan = plan_of_batch(*fields, awaited);
  TROUPE_RETURN_IF_ERROR(plan);
  PostedBatch batch{.id = std::move(*id),
                    .messages = std::move(*messages),
                    .plan = std::move(*plan),
                    .allows_unhosted = fields->allow_unhosted};
  batch.terms = {.to = fields->pool,
                 .message = fields->message,
                 .after = fields->after,
                 .is_last = fields->is_last};
  control::set_job_options(batch.terms, batch.plan, *fields);
  return batch;
}

Checked<PostedParts> encode_batch(const control::KindRow& pool, const PostedBatch& batch) {
  control::SubmitBatch part = batch.terms;
  TROUPE_RETURN_IF_ERROR(check_job_message(pool, part.message));
  std::list<base::Bytes> parts;
  std::size_t bytes = 0;
  for (std::size_t at = 0; at < batch.messages.size(); ++at) {
    auto job = encode_job(pool, part.message, batch.messages[at], at);
    TROUPE_RETURN_IF_ERROR(job);
    base::CompactValue& value = *job;
    if (part.messages.size() == control::batch_part_messages ||
        (!part.messages.empty() && bytes + value.full_bytes() > control::batch_part_bytes)) {
      part.is_last = false;
      parts.push_back(base::to_wire(std::exchange(part, batch.terms)));
      bytes = 0;
    }
    bytes += value.full_bytes();
    control::add_to_part(part, std::move(value));
  }
  return PostedParts{std::move(parts), std::move(part)};
}

Checked<PostedSchedule> parse_schedule(std::string_view body) {
  auto payload = parse_body(body);
  TROUPE_RETURN_IF_ERROR(payload);
  Value::List messages = take_list(*payload, "messages").value_or(Value::List{});
  const auto fields = read_body_fields<NewSchedule>(*payload);
  TROUPE_RETURN_IF_ERROR(fields);
  if (fields->name.empty() || fields->cron.empty() || fields->pool.empty() ||
      fields->message.empty() || messages.empty()) {
    return bad_request(
        "a schedule needs a name, a cron text, a pool, a message and a list of messages, "
        R"(such as {"name": "nightly", "cron": "0 3 * * *", "pool": "squares", )"
        R"("message": "Square", "messages": [{"number": 3}]})");
  }
  for (const auto& checked : {check_new_jobs(*fields), check_schedule_name(fields->name)}) {
    TROUPE_RETURN_IF_ERROR(checked);
  }
  PostedSchedule schedule{.name = fields->name,
                          .messages = std::move(messages),
                          .allows_unhosted = fields->allow_unhosted};
  schedule.terms = {
      .to = fields->pool, .message = fields->message, .cron = fields->cron, .zone = fields->zone};
  schedule.terms.options.overlaps = fields->overlap;
  control::set_job_options(schedule.terms.options, *fields);
  return schedule;
}

Checked<PostedSchedule> encode_schedule(const control::KindRow& pool, PostedSchedule schedule) {
  control::SetSchedule& command = schedule.terms;
  TROUPE_RETURN_IF_ERROR(check_job_message(pool, command.message));
  std::size_t bytes = 0;
  for (const Value& fields : std::exchange(schedule.messages, {})) {
    auto job = encode_job(pool, command.message, fields, command.messages.size());
    TROUPE_RETURN_IF_ERROR(job);
    bytes += job->bytes.size();
    command.messages.push_back(std::move(*job).full());
    // The refusal of the schedule would become 429, which tells a client to try again.
    if (command.messages.size() > control::batch_part_messages ||
        bytes > control::schedule_bytes_max) {
      return Problem{413, "limit_exceeded",
                     fmt::format("a schedule has at most {} messages, of {} bytes together; let it "
                                 "run one job that submits the others",
                                 control::batch_part_messages, control::schedule_bytes_max)};
    }
  }
  return schedule;
}

Checked<void> check_no_fields(std::string_view body) {
  const auto payload = parse_body(body);
  TROUPE_RETURN_IF_ERROR(payload);
  if (payload->object() == nullptr || !payload->object()->empty()) {
    return bad_request("this route takes no fields: its body is {}");
  }
  return {};
}

Checked<control::SteerPool> parse_limits(std::string_view body) {
  const auto limits = parse_body_fields<PoolLimits>(body);
  TROUPE_RETURN_IF_ERROR(limits);
  if (!limits->running_jobs_max && !limits->jobs_per_second && !limits->reset) {
    return bad_request(
        "give running_jobs_max, jobs_per_second or reset, such as "
        R"({"running_jobs_max": 4})");
  }
  return control::SteerPool{.running_jobs_max = limits->running_jobs_max,
                            .jobs_per_second = limits->jobs_per_second,
                            .resets_limits = limits->reset};
}

Checked<control::SteerFailedJobs> parse_accept_step(std::string_view body) {
  const auto step = parse_body_fields<AcceptStep>(body);
  TROUPE_RETURN_IF_ERROR(step);
  return control::SteerFailedJobs{
      .accepts = true, .is_dry_run = step->dry_run, .after = step->after};
}

Checked<control::SteerFailedJobs> parse_retry_step(std::string_view body) {
  const auto step = parse_body_fields<RetryStep>(body);
  TROUPE_RETURN_IF_ERROR(step);
  return control::SteerFailedJobs{.failure = step->failure,
                                  .since = step->since,
                                  .until = step->until,
                                  .is_dry_run = step->dry_run,
                                  .after = step->after};
}

void explain_job_options(JsonFields& out) {
  constexpr auto names = control::JobOptions::troupe_field_names();
  for (std::size_t at = 0; at < names.size(); ++at) {
    out.explain({{names.at(at), control::job_option_meanings.at(at)}});
  }
}

Value::Object request_schemas() {
  return JsonFields::schemas_of<NewBatch, NewSchedule, PoolLimits, AcceptStep, RetryStep,
                                BatchesToCancel>(JsonSchemas::Way::request);
}

}  // namespace troupe::node::gateway
