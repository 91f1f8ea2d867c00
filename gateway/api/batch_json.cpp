#include "gateway/api/batch_json.hpp"

#include <fmt/compile.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/json/json.hpp"
#include "base/text/time_text.hpp"
#include "base/wire/record.hpp"
#include "gateway/api/job_json.hpp"
#include "gateway/api/route.hpp"
#include "protocol/batch_messages.hpp"

namespace troupe::node::gateway {

namespace json = base::json;
using json::Value;

namespace {

/// The fields of a request.
struct NewBatch {
  std::string pool{};
  std::string message{};
  std::vector<std::string> messages{};  ///< only its name is used
  std::string id{};
  std::string after{};
  bool is_last = true;
  std::uint32_t attempts = 0;
  base::Duration backoff = control::SubmitBatch{}.backoff;
  base::Duration timeout{};
  std::int8_t priority = 0;
  std::string key{};
  base::Duration retention = control::batch_retention_default;
  base::Duration delay{};
  std::optional<base::WallTime> start_at{};
  std::optional<base::Duration> start_within{};
  std::uint32_t running_max = 0;
  bool free_stops = false;
  bool allow_unhosted = false;
  TROUPE_MESSAGE(NewBatch, pool, message, messages, id, after, is_last, attempts, backoff, timeout,
                 priority, key, retention, delay, start_at, start_within, running_max, free_stops,
                 allow_unhosted)
};

struct BatchesToCancel {
  std::string prefix{};
  bool dry_run = false;
  TROUPE_MESSAGE(BatchesToCancel, prefix, dry_run)
};

Problem bad_batch(std::string why) {
  return {400, "invalid_argument", std::move(why)};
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
  const auto start_within = start_within_of(fields.start_within);
  if (!start_within.ok()) {
    return start_within.error();
  }
  control::BatchPlan plan{fields.delay, fields.start_at, *start_within, fields.running_max};
  std::size_t bytes = 0;
  for (const Value& id : ids) {
    if (id.text() == nullptr || !check_batch_id(*id.text()).ok()) {
      return bad_batch(fmt::format("after[{}]: it must be the id of a batch", plan.after.size()));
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
    return bad_batch(std::string{"a part with `after` needs the id of its batch"} +
                     after_as_list_advice);
  }
  std::string id{text.idempotency_key ? unquoted_key(*text.idempotency_key) : fields.id};
  if (has_id && id != fields.id) {
    return bad_batch("Idempotency-Key: it differs from the field 'id'");
  }
  if (const auto checked = check_batch_id(id); !checked.ok()) {
    return checked.error();
  }
  return id;
}

std::string batch_start_json(const control::BatchStart& start) {
  Value::List awaited;
  for (const control::AwaitedBatch& batch : start.awaited) {
    awaited.emplace_back(Value::Object{{"id", batch.id}, {"state", batch.state}});
  }
  return json::to_json(Value::Object{{"state", start.state},
                                     {"time", time_or_null(start.time)},
                                     {"deadline", time_or_null(start.deadline)},
                                     {"running_max", std::uint64_t{start.running_max}},
                                     {"awaited_count", start.awaited_count},
                                     {"awaited", std::move(awaited)}});
}

}  // namespace

Checked<base::Duration> start_within_of(const std::optional<base::Duration>& field) {
  if (field == base::Duration{}) {
    return bad_batch("start_within: no job can begin in no time; for no limit, leave it out");
  }
  return field.value_or(base::Duration{});
}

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

Checked<void> check_job_message(const control::KindRow& pool, const std::string& message) {
  const auto row = find_message(pool, message);
  if (!row.ok()) {
    // The answer lists only the messages that would do, if there are any.
    control::KindRow jobs = pool;
    std::erase_if(jobs.messages, [&](const auto& one) { return !may_be_job(pool, one); });
    return jobs.messages.empty() ? row.error() : find_message(jobs, message).error();
  }
  if (*row != nullptr && !may_be_job(pool, **row)) {
    return bad_batch(message +
                     " cannot be a job: that may run again, so its message must be "
                     "idempotent, and its reply no stream");
  }
  return {};
}

Checked<json::EncodedPayload> encode_job(const control::KindRow& pool, const std::string& message,
                                         const Value& fields, std::size_t at) {
  auto job = fields.object() != nullptr
                 ? encode_fields(pool, message, fields)
                 : bad_batch("it must be an object with the message's fields");
  if (job.ok() && job->value.bytes.size() > control::batch_value_bytes_max) {
    job = Problem{413, "limit_exceeded",
                  fmt::format("it takes {} bytes, and may take {}: keep the data in a file or an "
                              "object store, and pass its path or URL",
                              job->value.bytes.size(), control::batch_value_bytes_max)};
  }
  if (!job.ok()) {
    Problem problem = job.error();
    problem.detail.insert(0, fmt::format("messages[{}]: ", at));
    return problem;
  }
  if (!pool.messages.empty()) {
    job->value.leave_types_to_receiver();
  }
  return job;
}

Checked<control::CancelWork> parse_cancel_of_prefix(std::string_view body) {
  const auto payload = parse_body(body);
  const auto fields = payload.ok() ? read_body_fields<BatchesToCancel>(*payload) : payload.error();
  if (!fields.ok()) {
    return fields.error();
  }
  // An empty one, as of a variable that is not set, would cancel every batch.
  if (fields->prefix.empty() || fields->prefix.size() > control::batch_id_bytes_max) {
    return bad_batch(fmt::format(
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
  if (!payload.ok()) {
    return payload.error();
  }
  auto messages = take_list(*payload, "messages");
  // As a text, `after` names the part before this one. As a list, it names other batches.
  const Value::List awaited = take_list(*payload, "after").value_or(Value::List{});
  const auto fields = messages ? read_body_fields<NewBatch>(*payload) : NewBatch{};
  if (!fields.ok()) {
    return fields.error();
  }
  if (!messages || fields->pool.empty() || fields->message.empty()) {
    return bad_batch(
        "a batch needs a pool, a message and a list of messages, such as "
        R"({"pool": "squares", "message": "Square", "messages": [{"number": 3}]})");
  }
  if (std::max(fields->pool.size(), fields->message.size()) > base::record_name_bytes_max) {
    return bad_batch(fmt::format("a name has at most {} bytes", base::record_name_bytes_max));
  }
  auto id = id_of_batch(*fields, payload->find("id") != nullptr, text);
  if (!id.ok()) {
    return id.error();
  }
  auto plan = plan_of_batch(*fields, awaited);
  if (!plan.ok()) {
    return plan.error();
  }
  PostedBatch batch{.id = std::move(*id),
                    .messages = std::move(*messages),
                    .plan = std::move(*plan),
                    .allows_unhosted = fields->allow_unhosted};
  batch.terms = {.to = fields->pool,
                 .message = fields->message,
                 .after = fields->after,
                 .is_last = fields->is_last,
                 .attempts = fields->attempts,
                 .backoff = fields->backoff,
                 .timeout = fields->timeout,
                 .priority = fields->priority,
                 .key = fields->key,
                 .retention = fields->retention,
                 .free_stops = fields->free_stops};
  return batch;
}

Checked<PostedParts> encode_batch(const control::KindRow& pool, const PostedBatch& batch) {
  control::SubmitBatch part = batch.terms;
  if (const auto checked = check_job_message(pool, part.message); !checked.ok()) {
    return checked.error();
  }
  std::list<base::Bytes> parts;
  std::size_t bytes = 0;
  part.is_last = false;
  for (std::size_t at = 0; at < batch.messages.size(); ++at) {
    auto job = encode_job(pool, part.message, batch.messages[at], at);
    if (!job.ok()) {
      return job.error();
    }
    base::CompactValue& value = job->value;
    if (part.messages.size() == control::batch_part_messages ||
        (!part.messages.empty() && bytes + value.full_bytes() > control::batch_part_bytes)) {
      parts.push_back(base::to_wire(part));
      control::clear_messages(part);
      bytes = 0;
    }
    bytes += value.full_bytes();
    control::add_to_part(part, std::move(value));
  }
  part.is_last = batch.terms.is_last;
  return PostedParts{std::move(parts), std::move(part)};
}

// Each submitted job is answered with it, so it builds no tree of values.
std::string batch_json(const control::BatchStatus& status) {
  return fmt::format(
      FMT_COMPILE(
          R"({{"id":{},"pool":{},"message":{},"size":{},"replied":{},"failed":{},"running":{},)"
          R"("is_closed":{},"is_cancelled":{},"is_over":{},"failure":{},"created":"{}",)"
          R"("expires":{},"is_paused":{},"progress_done":{},"progress_total":{},"failures":{},)"
          R"("start":{},"is_cut_short":{},"is_accepted":{}}})"),
      json::to_json(status.id), json::to_json(status.to), json::to_json(status.message),
      status.size, status.replied, status.failed, status.running, status.is_closed,
      status.is_cancelled, status.is_over(), json::to_json(status.failure),
      base::exact_text(status.created),
      status.expires ? '"' + base::exact_text(*status.expires) + '"' : "null", status.is_paused,
      status.progress_done, status.progress_total, job_json(status.failures),
      status.start ? batch_start_json(*status.start) : "null", status.is_cut_short,
      status.is_accepted);
}

std::string batch_json(const control::BatchSubmitted& submitted) {
  return fmt::format(R"({{"next":{},"status":{},"was_over":{}}})", json::to_json(submitted.next),
                     batch_json(submitted.status), submitted.was_over);
}

std::string batch_json(const control::WorkChanged& cancelled) {
  const auto list_of = [](const auto& texts) { return Value::List(texts.begin(), texts.end()); };
  return json::to_json(Value::Object{{"batches", list_of(cancelled.batches)},
                                     {"jobs", cancelled.changed},
                                     {"unanswered", list_of(cancelled.unanswered)},
                                     {"unknown", list_of(cancelled.unknown)}});
}

std::string batch_json(const control::BatchList& list) {
  std::string batches;
  for (const control::BatchStatus& status : list.batches) {
    batches.append(batches.empty() ? "" : ",").append(batch_json(status));
  }
  return fmt::format(R"({{"batches":[{}],"next":{}}})", batches, json::to_json(list.next));
}

std::string batch_json(const control::BatchResult& result, std::string_view batch) {
  const std::string head =
      fmt::format(R"({{"position":{},"index":{},"id":{})", result.position, result.index,
                  json::to_json(fmt::format("{}/{}", batch, result.index)));
  Value::Object failure{{"reason", result.reason}, {"why", result.why}};
  if (result.reason.empty()) {
    const auto reply = result.reply.empty() ? std::string{"null"} : reply_json(result.reply);
    if (reply.ok()) {
      const std::string warning =
          result.why.empty() ? "" : R"(,"warning":)" + json::to_json(result.why);
      return fmt::format(R"({}{},"reply":{}}})", head, warning, *reply);
    }
    failure = {{"reason", "undecodable"}, {"why", reply.error().detail}};
  } else if (result.reason == "refused") {
    failure.push_back({"code", std::string{base::to_string(result.code)}});
  }
  return head + "," + json::to_json(failure).substr(1);
}

std::string batch_json(const control::BatchResults& page) {
  std::string results;
  for (const control::BatchResult& result : page.results) {
    results.append(results.empty() ? "" : ",").append(batch_json(result, page.status.id));
  }
  return fmt::format(R"({{"results":[{}],"next":{},"is_over":{},"status":{}}})", results, page.next,
                     page.is_over, batch_json(page.status));
}

}  // namespace troupe::node::gateway
