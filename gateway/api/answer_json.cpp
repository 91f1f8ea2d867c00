#include "gateway/api/answer_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/text/characters.hpp"
#include "gateway/api/json_fields.hpp"
#include "gateway/api/message_body.hpp"
#include "gateway/api/request_json.hpp"

// Each list_fields() says how an answer differs from the protocol's struct. They are outside of the
// anonymous namespace, because JsonFields finds them by its own.

namespace troupe::node::gateway {

namespace {

constexpr std::string_view job_state_schema = R"({"$ref": "#/components/schemas/troupe.JobState"})";
constexpr JsonFields::Note next_page_note{"next", "`after` for the next page; empty at the end"};

template <class T>
const T& blank_value() {
  static const T blank{};
  return blank;
}

/// As a text in base64, such a reply would look like a command's other outputs.
bool is_of_bytes(const base::Bytes& reply) {
  return base::WireReader{reply}.peek() == base::WireReader::Kind::binary;
}

Checked<std::string> contents_json(const base::Bytes& bytes) {
  return bytes.empty() ? Checked<std::string>{std::string{"null"}} : reply_json(bytes);
}

// The answers that have several sources.

struct ResultInBatch {
  const control::BatchResult& result = blank_value<control::BatchResult>();
  std::string_view batch{};
};
struct PoolCounts {
  const control::ReceiverLoad& load = blank_value<control::ReceiverLoad>();
  const control::WorkLoadReply* source = nullptr;  ///< null in a list
};
struct ShownSchedule {
  enum class Detail : std::uint8_t { status, check, messages };
  const control::ScheduleStatus& status = blank_value<control::ScheduleStatus>();
  Detail detail = Detail::status;
  const control::ScheduleCheck* check = nullptr;
  const control::ScheduleMessages* messages = nullptr;
};

}  // namespace

// Batches.

static void list_fields(JsonFields& out, const control::JobFailures& group) {
  out.add_all(group, {{"to", ""}, {"message", ""}});
  out.explain({{"text", "With # for the numbers, if they differ"},
               {"job", "The id of the example"},
               {"jobs", "Those that have failed for good"}});
}

static void list_fields(JsonFields& out, const control::BatchStart& start) {
  out.add_all(start);
  out.explain({{"state", "", R"({"type": "string", "enum": ["blocked", "scheduled", "started"]})"},
               {"deadline", "The end of start_within"},
               {"awaited_count", "The batches before it that have not succeeded"},
               {"awaited", "Up to 20 of them: working, failed, cancelled or expired"}});
}

static void list_fields(JsonFields& out, const control::BatchStatus& status) {
  out.add_all(status, {{"to", "pool"}});
  out.add("is_over", status.is_over());
  out.explain({{"progress_done", "The sum over the running jobs"},
               {"failures", "Only showBatch and listBatches fill it"},
               {"is_cut_short", "It was cancelled before its last part came"},
               {"is_accepted", "See acceptBatch"}});
}

static void list_fields(JsonFields& out, const control::BatchSubmitted& submitted) {
  out.add_all(submitted, {{"knows_labels", ""}});
  out.explain({{"next", "`after` for the next part"},
               {"was_over", "This id had finished before, so no job runs"}});
}

static void list_fields(JsonFields& out, const control::BatchList& list) {
  out.add_all(list, {{"omitted", ""}});
  out.explain({next_page_note});
}

static void list_fields(JsonFields& out, const control::WorkChanged& cancelled) {
  out.call("BatchesCancelled");
  out.add("batches", cancelled.batches);
  out.add("jobs", cancelled.changed);
  out.add("unanswered", cancelled.unanswered);
  out.add("unknown", cancelled.unknown);
  out.add("later_stages", cancelled.later_stages);
  out.explain({{"unknown", "The cancel is complete if this and `unanswered` are empty"},
               {"later_stages", "Of a dry run: the further batches that wait, and would end too"}});
}

static void list_fields(JsonFields& out, const ResultInBatch& shown) {
  const control::BatchResult& result = shown.result;
  Checked<std::string> reply = contents_json(result.reply);
  const bool has_reply = result.reason.empty() && reply.ok();
  out.call("BatchResult");
  out.add("position", result.position);
  out.add("index", result.index);
  out.add("id", fmt::format("{}/{}", shown.batch, result.index));
  out.add_if(has_reply && !result.why.empty(), "warning", result.why);
  out.add_if(!has_reply, "reason", reply.ok() ? result.reason : std::string{"undecodable"});
  out.add_if(!has_reply, "why", reply.ok() ? result.why : reply.error().detail);
  out.add_if(result.reason == "refused", "code", std::string{base::to_string(result.code)});
  const bool has_bytes = is_of_bytes(result.reply);
  const std::string base64 = has_reply && has_bytes ? reply->substr(1, reply->size() - 2) : "";
  out.add_if(has_reply && has_bytes, "reply_base64", base64);
  out.add_if(has_reply && !has_bytes, "reply",
             reply.ok() ? RawJson{std::exchange(*reply, {})} : RawJson{});
  out.explain({{"id", "Of the job: BATCH/INDEX"},
               {"warning", "Beside a reply of 0.6.0, if processes of the job were cut off"},
               {"reply_base64", "In place of a reply that is bytes"},
               {"reason", "In place of a reply, such as refused, attempts_used or cancelled"},
               {"code", "Of a refusal"},
               {"reply", "", R"({"$ref": "#/components/schemas/troupe.BatchReply"})"}});
}

static void list_fields(JsonFields& out, const control::BatchResults& page) {
  std::vector<ResultInBatch> results;
  results.reserve(page.results.size());
  for (const control::BatchResult& result : page.results) {
    results.push_back({result, page.status.id});
  }
  out.add("results", results);
  out.add_all(page, {{"results", ""}});
  out.explain({{"next", "`from` for the next page"}, {"is_over", "No result follows"}});
}

// Jobs.

static void list_fields(JsonFields& out, const control::JobAttempt& attempt) {
  out.add_all(attempt, {{"due", ""}, {"is_run_by_operator", ""}});
  out.explain({{"outcome", "Such as succeeded, failed, refused, timed_out, lost or cancelled"},
               {"output", "The end of what its process has printed"}});
}

static void list_fields(JsonFields& out, const control::JobStatus& job) {
  Checked<std::string> reply = contents_json(job.reply);
  Checked<std::string> input = contents_json(job.input);
  out.add_all(job, {{"to", "pool"},
                    {"done", "progress_done"},
                    {"total", "progress_total"},
                    {"added", ""},
                    {"batch_created", ""},
                    {"reason", ""},
                    {"why", ""},
                    {"code", ""},
                    {"is_input_cut", ""},
                    {"input", ""},
                    {"reply", ""}});
  out.add("reason", reply.ok() ? job.reason : std::string{"undecodable"});
  out.add("why", reply.ok() ? job.why : reply.error().detail);
  out.add("code", std::string{job.reason == "refused" ? base::to_string(job.code) : ""});
  out.add("is_input_cut", job.is_input_cut || !input.ok());
  out.add("input", input.ok() ? RawJson{std::exchange(*input, {})} : RawJson{});
  const bool has_bytes = reply.ok() && is_of_bytes(job.reply);
  out.add_if(has_bytes, "reply_base64", has_bytes ? reply->substr(1, reply->size() - 2) : "");
  out.add("reply", reply.ok() && !has_bytes ? RawJson{std::exchange(*reply, {})} : RawJson{});
  out.explain(
      {{"id", "BATCH/INDEX"},
       {"state", "", job_state_schema},
       {"attempts_max", "0: no number of attempts is set"},
       {"is_cancelled", "It is cancelled, but has not ended yet"},
       {"attempts", "The first one and the last four that have ended"},
       {"code", "Of a refusal"},
       {"input", "Its message. Null once it has succeeded",
        R"({"type": ["object", "null"], "additionalProperties": true})"},
       {"reply", "",
        R"({"anyOf": [{"$ref": "#/components/schemas/troupe.BatchReply"}, {"type": "null"}]})"}});
}

static void list_fields(JsonFields& out, const control::JobSteered& steered) {
  out.add("id", steered.job.id);
  out.add("is_changed", steered.is_changed);
  out.add("state_before", steered.job.state);
  out.explain({{"state_before", "", job_state_schema}});
}

static void list_fields(JsonFields& out, const control::EndedJobs& page) {
  out.call("FailedJobs");
  out.add_all(page, {{"failures", ""}});
  out.explain({{"jobs", "Without their inputs and output"}, next_page_note});
}

// Pools.

static void list_fields(JsonFields& out, const control::PoolSteered& steered) {
  out.add_all(steered.after);
  out.add("is_paused", steered.after.paused_since.has_value());
  out.add("is_changed", steered.after != steered.before);
  out.add_all(steered, {{"before", ""}, {"after", ""}});
  out.explain({{"running_jobs_max", "Null: the program's value counts"},
               {"jobs_per_second", "Null: the program's value counts"},
               {"is_known", "False if the name may be mistyped"},
               {"unanswered", "Nodes that obey once they have read the store"}});
}

static void list_fields(JsonFields& out, const PoolCounts& pool) {
  const control::ReceiverLoad& load = pool.load;
  std::map<std::string, std::uint64_t> ended;
  for (const control::ReasonCount& outcome : load.outcomes) {
    ended.emplace(outcome.reason, outcome.count);
  }
  out.call("PoolCounts");
  out.add_all(load, {{"receiver", "pool"},
                     {"is_pool", ""},
                     {"failed_attempts", ""},
                     {"has_recent_end", ""},
                     {"has_recent_failure", ""},
                     {"health", ""},
                     {"causes", ""},
                     {"typical_ms", ""},
                     {"outcomes", ""},
                     {"rule", ""}});
  out.add("typical_ms", load.typical_ms < 0 ? std::nullopt : std::optional{load.typical_ms});
  out.add("ended", ended);
  out.add("is_paused", load.rule && load.rule->paused_since);
  const bool is_alone = pool.source != nullptr;
  const auto& source = is_alone ? *pool.source : blank_value<control::WorkLoadReply>();
  out.add_if(is_alone, "age_ms", source.age_ms);
  out.add_if(is_alone, "partial", source.partial);
  out.add_if(is_alone, "missing_index", source.missing_index);
  out.explain({{"failing", "In backoff"},
               {"paused", "Their batch is. Those of a paused pool count as waiting"},
               {"behind_failure", "They count as blocked too"},
               {"ended", "By outcome, since the start of each node",
                R"({"type": "object",
                    "additionalProperties": {"type": "integer", "format": "int64"}})"},
               {"partial", "Why the counts may be too low"}});
}

static void list_fields(JsonFields& out, const control::WorkLoadReply& load) {
  std::vector<PoolCounts> pools;
  for (const control::ReceiverLoad& row : load.receivers) {
    if (row.is_pool) {
      pools.push_back({row});
    }
  }
  out.call("PoolList");
  out.add("pools", pools);
  out.add_all(load, {{"receivers", ""}, {"unanswered", ""}});
}

// Schedules.

/// The options have the names and the forms that a request gives them.
static void list_fields(JsonFields& out, const ShownSchedule& shown) {
  const control::ScheduleStatus& status = shown.status;
  std::optional<std::vector<RawJson>> messages;
  if (shown.messages != nullptr) {
    messages.emplace();
    for (const base::Bytes& message : shown.messages->messages) {
      messages->push_back({reply_json(message).value_or("null")});
    }
  }
  out.call("ScheduleStatus");
  out.add_all(status, {{"to", "pool"}, {"options", ""}});
  out.add_all(control::job_options_of(status.options), {{"priority", ""}, {"retention", ""}});
  out.add("priority", status.options.priority);  // these two are never null
  out.add("retention", status.options.retention);
  out.add("overlap", status.options.overlaps);
  out.add_if(shown.detail >= ShownSchedule::Detail::check, "check",
             shown.check != nullptr ? std::optional{*shown.check} : std::nullopt);
  out.add_if(shown.detail == ShownSchedule::Detail::messages, "messages", messages);
  explain_job_options(out);
  out.explain({{"size", "The jobs of each batch"},
               {"runs", "The latest first"},
               {"skipped", "The occurrences since it last submitted one"},
               {"check", "Only showSchedule and listSchedules have it"},
               {"messages", "Only showSchedule has it. Null if the key may not submit them",
                R"({"type": ["array", "null"],
                    "items": {"type": ["object", "null"], "additionalProperties": true}})"}});
}

static void list_fields(JsonFields& out, const control::ScheduleChanged& changed) {
  out.add_all(changed, {{"status", ""}});
  out.add("status", ShownSchedule{changed.status});
}

static void list_fields(JsonFields& out, const control::ScheduleList& list) {
  std::vector<ShownSchedule> schedules;
  schedules.reserve(list.schedules.size());
  for (std::size_t at = 0; at < list.schedules.size(); ++at) {
    schedules.push_back({list.schedules[at], ShownSchedule::Detail::check,
                         at < list.checks.size() ? &list.checks[at] : nullptr});
  }
  out.add("schedules", schedules);
  out.add_all(list, {{"schedules", ""}, {"checks", ""}});
  out.explain({next_page_note, {"unknown", "What could not be read"}});
}

template <class Reply>
std::string answer_json(const Reply& reply) {
  std::string text;
  JsonFields::write(text, reply);
  return text;
}

std::string result_json(const control::BatchResult& result, std::string_view batch) {
  return answer_json(ResultInBatch{result, batch});
}

Checked<std::string> pool_json(const control::WorkLoadReply& load, const std::string& name) {
  const auto row = std::ranges::find(load.receivers, name, &control::ReceiverLoad::receiver);
  if (row != load.receivers.end() && row->is_pool) {
    return answer_json(PoolCounts{*row, &load});
  }
  const std::string absence = "no pool '" + base::abridged(name) + "' is known";
  if (!load.partial.empty()) {
    return Problem{503, "unavailable", absence + ", but " + load.partial.front().text};
  }
  return Problem{404, "not_found",
                 absence + "; GET /v1/pools lists them, and those of a pattern count as one"};
}

std::string schedule_json(const control::ScheduleStatus& status,
                          const control::ScheduleMessages* messages,
                          const control::ScheduleCheck* check) {
  return answer_json(ShownSchedule{status, ShownSchedule::Detail::messages, check, messages});
}

base::json::Value::Object answer_schemas() {
  using namespace control;
  return JsonFields::schemas_of<BatchSubmitted, BatchList, BatchResults, WorkChanged, JobOutput,
                                JobSteered, EndedJobs, FailedJobsSteered, PoolSteered,
                                WorkLoadReply, ScheduleChanged, ScheduleList>(
      JsonSchemas::Way::reply);
}

template std::string answer_json(const control::BatchStatus&);
template std::string answer_json(const control::BatchSubmitted&);
template std::string answer_json(const control::BatchList&);
template std::string answer_json(const control::BatchResults&);
template std::string answer_json(const control::WorkChanged&);
template std::string answer_json(const control::JobStatus&);
template std::string answer_json(const control::JobOutput&);
template std::string answer_json(const control::JobSteered&);
template std::string answer_json(const control::EndedJobs&);
template std::string answer_json(const control::FailedJobsSteered&);
template std::string answer_json(const control::PoolSteered&);
template std::string answer_json(const control::WorkLoadReply&);
template std::string answer_json(const control::ScheduleChanged&);
template std::string answer_json(const control::ScheduleList&);

}  // namespace troupe::node::gateway
