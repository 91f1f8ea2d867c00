#include "gateway/api/request.hpp"

#include "gateway/api/event_text.hpp"

namespace troupe::node::gateway {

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

}  // namespace troupe::node::gateway
