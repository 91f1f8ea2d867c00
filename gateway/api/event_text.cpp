#include "gateway/api/event_text.hpp"

#include <fmt/format.h>

#include "gateway/api/route.hpp"

namespace troupe::node::gateway {

namespace {

/// Route::What::file if the request has no route.
Route::What what_is_asked(const HttpExchange& request) {
  return parse_route(request.method(), request.target()).value_or(Route{}).what;
}

/// Other clients of these routes keep the status, on which they may rely.
bool is_from_event_source(const HttpExchange& request) {
  if (request.header("Accept").find("text/event-stream") == std::string_view::npos) {
    return false;
  }
  const Route::What what = what_is_asked(request);
  return what == Route::What::listen || what == Route::What::events ||
         what == Route::What::follow_batch;
}

}  // namespace

std::string event_text(std::string_view type, std::string_view json) {
  // A publisher chooses the type, and a line end in it would begin another field.
  const bool is_one_line = type.find_first_of("\r\n") == std::string_view::npos;
  return fmt::format("event: {}\ndata: {}\n\n", is_one_line ? std::string{type} : url_encoded(type),
                     json);
}

std::string error_event(const Problem& problem) {
  std::string text = response_of(problem).body;
  text.pop_back();
  return event_text("error", text);
}

std::string stream_opening(const HttpExchange& request) {
  // The standard lets a new stream reset the reader's id, so the stream repeats it. A reader of a
  // topic has an id before its first event, and so gets `missed` after every break.
  std::string_view id = request.header("Last-Event-ID");
  if (id.empty() && what_is_asked(request) == Route::What::listen) {
    id = "0";
  }
  return id.empty() ? "retry: 1000\n\n" : fmt::format("retry: 1000\nid: {}\n\n", id);
}

HttpResponse response_for(const HttpExchange& request, const Problem& problem) {
  if (!problem.may_pass() || !is_from_event_source(request)) {
    return response_of(problem);
  }
  return {.body = stream_opening(request) + error_event(problem),
          .type = event_stream_type,
          .closes = true};
}

}  // namespace troupe::node::gateway
