#include "gateway/api/pool_json.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/json/json.hpp"
#include "base/text/characters.hpp"
#include "gateway/api/job_json.hpp"
#include "gateway/api/message_body.hpp"

namespace troupe::node::gateway {

using base::json::Value;

namespace {

struct FailedJobsStep {
  std::string failure{};
  std::optional<base::WallTime> since{};
  std::optional<base::WallTime> until{};
  bool dry_run = false;
  std::string after{};
  TROUPE_MESSAGE(FailedJobsStep, failure, since, until, dry_run, after)
};

Value::List list_of_texts(const std::vector<std::string>& texts) {
  Value::List list(texts.begin(), texts.end());
  return list;
}

Value::Object fields_of_pool(const control::ReceiverLoad& load) {
  Value::Object ended;
  for (const control::ReasonCount& outcome : load.outcomes) {
    ended.push_back({outcome.reason, outcome.count});
  }
  const control::PoolRule rule = load.rule.value_or(control::PoolRule{});
  return {{"pool", load.receiver},
          {"waiting", load.waiting},
          {"running", load.running},
          {"failing", load.failing},
          {"paused", load.paused},
          {"scheduled", load.scheduled},
          {"blocked", load.blocked},
          {"behind_failure", load.behind_failure},
          {"failed", load.failed},
          {"oldest_ms", load.oldest_ms},
          {"oldest_waiting_ms", load.oldest_waiting_ms},
          {"workers", load.workers},
          {"busy_workers", load.busy_workers},
          {"typical_ms", load.typical_ms < 0 ? Value{} : Value{load.typical_ms}},
          {"ended", std::move(ended)},
          {"is_paused", rule.paused_since.has_value()},
          {"quarantined", list_of_texts(load.quarantined)}};
}

std::string json_with_quality(Value::Object fields, const control::WorkLoadReply& load) {
  Value::List gaps;
  for (const control::CountsGap& gap : load.partial) {
    gaps.emplace_back(Value::Object{{"code", gap.code}, {"text", gap.text}});
  }
  fields.push_back({"age_ms", load.age_ms});
  fields.push_back({"partial", std::move(gaps)});
  fields.push_back({"missing_index", load.missing_index});
  return base::json::to_json(std::move(fields));
}

}  // namespace

std::string pools_json(const control::WorkLoadReply& load) {
  Value::List pools;
  for (const control::ReceiverLoad& row : load.receivers) {
    if (row.is_pool) {
      pools.emplace_back(fields_of_pool(row));
    }
  }
  return json_with_quality({{"pools", std::move(pools)}}, load);
}

Checked<std::string> pool_json(const control::WorkLoadReply& load, const std::string& name) {
  const auto row = std::ranges::find(load.receivers, name, &control::ReceiverLoad::receiver);
  if (row != load.receivers.end() && row->is_pool) {
    return json_with_quality(fields_of_pool(*row), load);
  }
  const std::string absence = "no pool '" + base::abridged(name) + "' is known";
  if (!load.partial.empty()) {
    return Problem{503, "unavailable", absence + ", but " + load.partial.front().text};
  }
  return Problem{404, "not_found",
                 absence + "; GET /v1/pools lists them, and those of a pattern count as one"};
}

std::string failed_jobs_json(const control::EndedJobs& page) {
  std::string text = base::json::to_json(Value::Object{{"next", page.next},
                                                       {"unknown", list_of_texts(page.unknown)},
                                                       {"omitted", list_of_texts(page.omitted)}});
  text.pop_back();
  text += R"(,"jobs":[)";
  for (const control::JobStatus& job : page.jobs) {
    text.append(&job == page.jobs.data() ? "" : ",").append(job_json(job));
  }
  return text + "]}";
}

Checked<control::SteerFailedJobs> parse_failed_jobs_step(std::string_view body) {
  const auto payload = parse_body(body);
  const auto step = payload.ok() ? read_body_fields<FailedJobsStep>(*payload) : payload.error();
  if (!step.ok()) {
    return step.error();
  }
  return control::SteerFailedJobs{.failure = step->failure,
                                  .since = step->since,
                                  .until = step->until,
                                  .is_dry_run = step->dry_run,
                                  .after = step->after};
}

std::string failed_jobs_step_json(const control::FailedJobsSteered& step) {
  return base::json::to_json(Value::Object{{"next", step.next},
                                           {"total", step.total},
                                           {"seen", step.seen},
                                           {"matched", step.matched},
                                           {"changed", step.changed},
                                           {"unknown", list_of_texts(step.unknown)}});
}

}  // namespace troupe::node::gateway
