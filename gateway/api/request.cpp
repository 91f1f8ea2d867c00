#include "gateway/api/request.hpp"

#include <fmt/format.h>

#include "gateway/api/event_text.hpp"
#include "gateway/api/message_body.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::node::gateway {

namespace {

/// A refused client cannot make the HTTP thread parse much.
constexpr std::size_t refused_body_bytes_max = 16'384;

/// A message to a service has its target in the body.
Operation operation_of_message(const Route& route, const HttpExchange& http) {
  base::Bytes body;
  if (route.name.starts_with("system/") && http.body().size() <= refused_body_bytes_max) {
    body = encode_message({}, {.message = route.message, .json = http.body()}).value_or({}).bytes;
  }
  Operation operation = operation_of(route.name, base::fnv1a(route.message), body);
  operation.name = route.message;
  return operation;
}

/// Some routes have their target in a field of the body.
std::string target_in_body(const HttpExchange& http, std::string_view field) {
  if (http.body().size() > refused_body_bytes_max) {
    return {};
  }
  const base::json::Value body = parse_body(http.body()).value_or({});
  const base::json::Value* const value = body.find(field);
  return value != nullptr && value->text() != nullptr ? *value->text() : "";
}

}  // namespace

void Request::answer(const Checked<HttpResponse>& response) const {
  gateway.count(schema, response.ok() ? response->status : response.error().status);
  if (response.ok()) {
    http->respond(*response);
  } else {
    http->respond(response_for(*http, response.error()));
  }
}

void Request::answer_in_json(Checked<std::string> json, HttpHeaders headers) const {
  if (!json.ok()) {
    answer(json.error());
    return;
  }
  *json += '\n';
  gateway.room.hold(http, json->size(), booking);
  answer(HttpResponse{200, std::move(*json), "application/json", std::move(headers)});
}

Checked<void> Request::check_pool(const std::string& pool, const std::string& message) const {
  const Checked<void> allowed = gateway.check_batch_key(authorization, pool, message);
  if (allowed.ok()) {
    return gateway.check_member();
  }
  // That route refuses nothing: it leaves the messages out.
  return route.what == Route::What::show_schedule ? allowed : gateway.logged(allowed, *this);
}

Call Request::call_to(std::string name, bool may_repeat) const {
  return {.name = std::move(name),
          .deadline = gateway.calls.now() + route.timeout,
          .may_repeat = may_repeat,
          .traceparent = std::string{http->header("traceparent")},
          .client = http,
          .key = key};
}

Call Request::plain_call_to_control() const {
  return {.name = control::actor_name, .deadline = gateway.calls.now() + route.timeout, .key = key};
}

Operation Request::operation() const {
  using What = Route::What;
  const std::string& name = route.name;
  const std::string job = fmt::format("{}/{}", name, route.index);
  switch (route.what) {
    case What::ask:
    case What::send: return operation_of_message(route, *http);
    case What::publish: return {"Publish", name};
    case What::listen: return {"Listen", name};
    case What::events: return {"Events", control::actor_name};
    case What::file:
    case What::openapi: return {"Types", control::actor_name};
    case What::submit_batch: return {"SubmitBatch", target_in_body(*http, "id")};
    case What::list_batches: return {"ListBatches", control::actor_name};
    case What::show_batch: return {"ShowBatch", name};
    case What::read_batch:
    case What::follow_batch: return {"ReadBatch", name};
    case What::read_replies: return {"ReadBatchInOrder", name};
    case What::cancel_batch: return {"CancelBatch", name};
    case What::cancel_batches: return {"CancelWork", target_in_body(*http, "prefix") + "*"};
    case What::retry_batch: return {"RetryBatch", name};
    case What::pause_batch: return {"PauseBatch", name, "pause"};
    case What::resume_batch: return {"PauseBatch", name, "resume"};
    case What::accept_batch: return {"AcceptBatch", name};
    case What::show_job: return {"ShowJob", job};
    case What::read_output: return {"ReadOutput", job};
    case What::retry_job: return {"SteerJob", job, "retry"};
    case What::cancel_job: return {"SteerJob", job, "cancel"};
    case What::pause_pool: return {"SteerPool", name, "pause"};
    case What::resume_pool: return {"SteerPool", name, "resume"};
    case What::limit_pool: return {"SteerPool", name, "limit"};
    case What::list_pools: return {"WorkLoad", control::actor_name};
    case What::show_pool: return {"WorkLoad", name};
    case What::list_failed_jobs: return {"ListEndedJobs", name};
    case What::retry_pool: return {"SteerFailedJobs", name, "retry"};
    case What::accept_pool: return {"SteerFailedJobs", name, "accept"};
    case What::set_schedule: return {"SetSchedule", target_in_body(*http, "name")};
    case What::list_schedules: return {"ListSchedules", control::actor_name};
    case What::show_schedule: return {"ShowSchedule", name};
    case What::run_schedule: return {"RunSchedule", name};
    case What::pause_schedule: return {"PauseSchedule", name, "pause"};
    case What::resume_schedule: return {"PauseSchedule", name, "resume"};
    case What::remove_schedule: return {"RemoveSchedule", name};
  }
  return {};
}

}  // namespace troupe::node::gateway
