#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "gateway/api/answer_json.hpp"
#include "gateway/api/gateway.hpp"
#include "protocol/operation.hpp"

namespace troupe::node::gateway {

/// An HTTP request on its way to its answer. Each callback takes a copy along.
///
/// Owned by the thread of its gateway.
struct Request {
  Gateway& gateway;
  std::shared_ptr<HttpExchange> http;
  Route route{};
  base::TimePoint deadline{};
  Schemas::Schema schema{};       ///< of the receiver, once it is known
  AnswerRoom::Booking booking{};  ///< for an answer that may be large
  // Only the routes for batches, pools and schedules have these.
  std::string authorization{};  ///< the header, which a stream of events outlives
  std::string key{};            ///< its name

  void answer(const Checked<HttpResponse>& response) const;
  void answer_in_json(Checked<std::string> json, HttpHeaders headers = {}) const;
  /// Whether it may, now, use the batches or schedules that give this message to this pool.
  [[nodiscard]] Checked<void> check_pool(const std::string& pool, const std::string& message) const;

  [[nodiscard]] Call call_to(std::string name, bool may_repeat) const;
  /// This one is not traced or repeated, and goes on if the client is dropped.
  [[nodiscard]] Call plain_call_to_control() const;
  /// For the log of a refusal: the message that the route would have sent, as a client of the wire
  /// names it.
  [[nodiscard]] Operation operation() const;
};

// Each answers a request whose key has the role for its route.
void serve_batches(Request request);
void serve_pools(const Request& request);
void serve_schedules(const Request& request);

/// A callback for a Checked value. It answers with a problem, or else calls `next(request, value)`.
template <class Next>
[[nodiscard]] auto unless_failed(Request request, Next next) {
  return [request = std::move(request), next = std::move(next)]<class T>(T&& result) mutable {
    if (result.ok()) {
      next(request, *std::forward<T>(result));
    } else {
      request.answer(result.error());
    }
  };
}

/// Calls `next` with the reply; see unless_failed().
template <class Message, class Next>
void ask_for(const Request& request, Call call, Message message, Next next) {
  request.gateway.calls.ask(std::move(call), std::move(message),
                            unless_failed(request, std::move(next)));
}

/// The reply is the answer.
template <class Message>
void relay(const Request& request, Call call, Message message) {
  ask_for(
      request, std::move(call), std::move(message),
      [](const Request& asker, const auto& reply) { asker.answer_in_json(answer_json(reply)); });
}

/// Calls `next` with what the converter's `parse(body)` returns; see unless_failed().
template <class Parse, class Next>
void parse_body_of(const Request& request, Parse parse, Next next) {
  const std::string_view body = request.http->body();
  request.gateway.converter.run(
      body.size(), request.http, [body, parse = std::move(parse)] { return parse(body); },
      unless_failed(request, std::move(next)));
}

/// Answers with the JSON, of about so many bytes, that the converter's `write()` returns.
template <class Write>
void answer_by_converter(const Request& request, std::size_t bytes, Write write) {
  request.gateway.converter.run(bytes, request.http, std::move(write), [request](std::string json) {
    request.answer_in_json(std::move(json));
  });
}

}  // namespace troupe::node::gateway
