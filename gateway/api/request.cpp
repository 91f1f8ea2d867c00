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
  const RouteForm& form = form_of(route.what);
  if (form.message.empty()) {
    return operation_of_message(route, *http);
  }
  const std::string message{form.message};
  switch (route.what) {
    case What::submit_batch: return {message, target_in_body(*http, "id")};
    case What::cancel_batches: return {message, target_in_body(*http, "prefix") + "*"};
    case What::set_schedule: return {message, target_in_body(*http, "name")};
    case What::list_failed_jobs: return {message, route.name};
    default: break;
  }
  if (!form.path.contains('{')) {
    return {message, control::actor_name};
  }
  // Several routes share each of these messages, and differ in the end of their paths.
  const bool is_shared = message.starts_with("Pause") || message.starts_with("Steer");
  return {
      message,
      form.path.contains("{index}") ? fmt::format("{}/{}", route.name, route.index) : route.name,
      std::string{is_shared ? form.path.substr(form.path.rfind('/') + 1) : ""}};
}

}  // namespace troupe::node::gateway
