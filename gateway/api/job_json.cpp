#include "gateway/api/job_json.hpp"

#include <cstdint>
#include <optional>
#include <utility>

#include "base/json/json.hpp"
#include "base/text/time_text.hpp"
#include "gateway/api/message_body.hpp"

namespace troupe::node::gateway {

namespace json = base::json;
using json::Value;

namespace {

struct PoolLimits {
  std::optional<std::uint32_t> running_jobs_max{};
  std::optional<double> jobs_per_second{};
  bool reset = false;
  TROUPE_MESSAGE(PoolLimits, running_jobs_max, jobs_per_second, reset)
};

Value::List attempt_values(const std::vector<control::JobAttempt>& attempts) {
  Value::List all;
  for (const control::JobAttempt& attempt : attempts) {
    all.emplace_back(Value::Object{{"number", std::uint64_t{attempt.number}},
                                   {"outcome", attempt.outcome},
                                   {"node", attempt.node},
                                   {"began", time_or_null(attempt.began)},
                                   {"ended", base::exact_text(attempt.ended)},
                                   {"why", attempt.why},
                                   {"output", attempt.output},
                                   {"is_before_retry", attempt.is_before_retry}});
  }
  return all;
}

}  // namespace

Value time_or_null(const std::optional<base::WallTime>& time) {
  return time ? Value{base::exact_text(*time)} : Value{};
}

Checked<void> check_no_fields(std::string_view body) {
  const auto payload = parse_body(body);
  if (!payload.ok()) {
    return payload.error();
  }
  if (payload->object() == nullptr || !payload->object()->empty()) {
    return Problem{400, "invalid_argument", "this route takes no fields: its body is {}"};
  }
  return {};
}

Checked<control::SteerPool> parse_limits(std::string_view body) {
  const auto payload = parse_body(body);
  const auto limits = payload.ok() ? read_body_fields<PoolLimits>(*payload) : payload.error();
  if (!limits.ok()) {
    return limits.error();
  }
  if (!limits->running_jobs_max && !limits->jobs_per_second && !limits->reset) {
    return Problem{400, "invalid_argument",
                   "give running_jobs_max, jobs_per_second or reset, such as "
                   R"({"running_jobs_max": 4})"};
  }
  return control::SteerPool{.running_jobs_max = limits->running_jobs_max,
                            .jobs_per_second = limits->jobs_per_second,
                            .resets_limits = limits->reset};
}

std::string job_json(const control::JobStatus& job) {
  const auto contents_of = [](const base::Bytes& bytes) -> Checked<std::string> {
    return bytes.empty() ? Checked<std::string>{std::string{"null"}} : reply_json(bytes);
  };
  const Checked<std::string> reply = contents_of(job.reply);
  const Checked<std::string> input = contents_of(job.input);
  const Value::Object fields{
      {"id", job.id},
      {"state", job.state},
      {"pool", job.to},
      {"message", job.message},
      {"key", job.key},
      {"attempt", std::uint64_t{job.attempt}},
      {"attempts_max", std::uint64_t{job.attempts_max}},
      {"node", job.node},
      {"began", time_or_null(job.began)},
      {"ended", time_or_null(job.ended)},
      {"next_time", time_or_null(job.next_time)},
      {"progress_done", job.done},
      {"progress_total", job.total},
      {"is_cancelled", job.is_cancelled},
      {"reason", reply.ok() ? job.reason : std::string{"undecodable"}},
      {"why", reply.ok() ? job.why : reply.error().detail},
      {"code", std::string{job.reason == "refused" ? base::to_string(job.code) : ""}},
      {"attempts", attempt_values(job.attempts)},
      {"omitted_attempts", std::uint64_t{job.omitted_attempts}},
      {"checkpoint_bytes", job.checkpoint_bytes},
      {"is_input_cut", job.is_input_cut || !input.ok()}};
  std::string text = json::to_json(fields);
  text.pop_back();
  text.append(R"(,"input":)").append(input.ok() ? std::string_view{*input} : "null");
  text.append(R"(,"reply":)").append(reply.ok() ? std::string_view{*reply} : "null");
  text += '}';
  return text;
}

std::string job_json(const control::JobSteered& steered) {
  return json::to_json(Value::Object{{"id", steered.job.id},
                                     {"is_changed", steered.is_changed},
                                     {"state_before", steered.job.state}});
}

std::string job_json(const control::PoolSteered& steered) {
  const control::PoolRule& rule = steered.after;
  return json::to_json(Value::Object{
      {"pool", rule.pool},
      {"is_paused", rule.paused_since.has_value()},
      {"paused_since", time_or_null(rule.paused_since)},
      {"running_jobs_max",
       rule.running_jobs_max ? Value{std::uint64_t{*rule.running_jobs_max}} : Value{}},
      {"jobs_per_second", rule.jobs_per_second ? Value{*rule.jobs_per_second} : Value{}},
      {"is_changed", rule != steered.before},
      {"is_known", steered.is_known},
      {"unanswered", Value::List(steered.unanswered.begin(), steered.unanswered.end())}});
}

std::string job_json(const std::vector<control::JobFailures>& groups) {
  if (groups.empty()) {
    return "[]";  // as for each submitted job, which should build no tree of values
  }
  Value::List all;
  for (const control::JobFailures& group : groups) {
    Value::List nodes;
    for (const control::NodeFailures& node : group.nodes) {
      nodes.emplace_back(Value::Object{{"node", node.node}, {"count", node.count}});
    }
    all.emplace_back(Value::Object{{"text", group.text},
                                   {"example", group.example},
                                   {"job", group.job},
                                   {"attempts", group.attempts},
                                   {"jobs", group.jobs},
                                   {"nodes", std::move(nodes)},
                                   {"last", base::exact_text(group.last)}});
  }
  return json::to_json(all);
}

}  // namespace troupe::node::gateway
