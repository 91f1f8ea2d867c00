#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "gateway/api/answer_json.hpp"
#include "gateway/api/answer_room.hpp"
#include "gateway/api/calls.hpp"
#include "gateway/api/converter.hpp"
#include "gateway/api/event_text.hpp"
#include "gateway/api/route.hpp"

namespace troupe::node::gateway {

/// The base of the routes that ask a batch, a schedule or the control service, and answer in JSON.
class RelayedRoutes {
 public:
  /// One whose key has the role for its route.
  struct Request {
    std::shared_ptr<HttpExchange> http;
    Route route;
    /// Whether it may, now, use the batches or schedules that give this message to this pool.
    std::function<Checked<void>(const std::string& pool, const std::string& message)> check;
    /// Called with the status of the answer.
    std::function<void(int)> answered;
    std::string key{};  ///< its name
  };

 protected:
  RelayedRoutes(Calls& calls, AnswerRoom& room, Converter& converter)
      : calls_(calls), room_(room), converter_(converter) {}

  [[nodiscard]] Call call_to(const Request& request, std::string name, bool may_repeat) const {
    return {.name = std::move(name),
            .deadline = calls_.now() + request.route.timeout,
            .may_repeat = may_repeat,
            .traceparent = std::string{request.http->header("traceparent")},
            .client = request.http,
            .key = request.key};
  }

  /// For the batch that the route names.
  [[nodiscard]] Call call_to_batch(const Request& request, bool may_repeat) const {
    return call_to(request, control::batch_prefix + request.route.name, may_repeat);
  }

  /// Only the batch knows its pool, by which the patterns of a key decide.
  template <class Use>
  void find_batch(const Request& request, Use use) {
    calls_.ask(call_to_batch(request, true), control::ShowBatch{},
               [this, request, use](const Checked<control::BatchStatus>& batch) {
                 const auto allowed =
                     batch.ok() ? request.check(batch->to, batch->message) : batch.error();
                 if (allowed.ok()) {
                   use(request, *batch);
                 } else {
                   answer(request, allowed.error());
                 }
               });
  }

  /// The reply is the answer.
  template <class Message>
  void relay(const Request& request, Call call, Message message) {
    calls_.ask(std::move(call), std::move(message), [this, request](const auto& reply) {
      answer(request, reply.ok() ? Checked<std::string>{answer_json(*reply)} : reply.error());
    });
  }

  void answer(const Request& request, Checked<std::string> json,
              AnswerRoom::Booking booking = nullptr, HttpHeaders headers = {}) {
    if (!json.ok()) {
      request.answered(json.error().status);
      request.http->respond(response_for(*request.http, json.error()));
      return;
    }
    *json += '\n';
    room_.hold(request.http, json->size(), std::move(booking));
    request.answered(200);
    request.http->respond(
        HttpResponse{200, std::move(*json), "application/json", std::move(headers)});
  }

  Calls& calls_;
  AnswerRoom& room_;
  Converter& converter_;
};

}  // namespace troupe::node::gateway
