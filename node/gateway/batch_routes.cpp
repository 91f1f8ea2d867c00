#include "node/gateway/batch_routes.hpp"

#include <fmt/format.h>

#include <limits>
#include <utility>

#include "node/gateway/event_text.hpp"
#include "node/gateway/feed.hpp"

namespace troupe::node::gateway {

namespace {

void answer_batch(const BatchRoutes::Request& request, const HttpResponse& response) {
  request.answered(response.status);
  request.http->respond(response);
}

void answer_batch(const BatchRoutes::Request& request, const Problem& problem) {
  request.answered(problem.status);
  request.http->respond(response_for(*request.http, problem));
}

}  // namespace

Call BatchRoutes::call_to(const Request& request, const std::string& id, bool may_repeat) const {
  return {.name = control::batch_prefix + id,
          .deadline = calls_.now() + request.route.timeout,
          .may_repeat = may_repeat,
          .traceparent = std::string{request.http->header("traceparent")},
          .client = request.http};
}

template <class Message>
void BatchRoutes::relay(const Request& request, Call call, const Message& message) {
  calls_.ask(std::move(call), message, [request](const auto& reply) {
    answer_batch(request, reply.ok()
                              ? HttpResponse{200, batch_json(*reply) + "\n", "application/json"}
                              : response_of(reply.error()));
  });
}

void BatchRoutes::handle(const Request& request) {
  const Route& route = request.route;
  if (route.what == Route::What::submit_batch) {
    submit(request, nullptr);
  } else if (route.what == Route::What::list_batches) {
    relay(request, {.name = control::actor_name, .deadline = calls_.now() + route.timeout},
          control::ListBatches{route.prefix, route.after, route.limit});
  } else if (route.what == Route::What::show_batch) {
    relay(request, call_to(request, route.name, true), control::ShowBatch{});
  } else {
    // Only the batch knows its pool, by which the patterns of a key decide.
    calls_.ask(call_to(request, route.name, true), control::ShowBatch{},
               [this, request](const Checked<control::BatchStatus>& status) {
                 const auto allowed =
                     status.ok() ? request.check(status->to, status->message) : status.error();
                 allowed.ok() ? use(request, *status) : answer_batch(request, allowed.error());
               });
  }
}

void BatchRoutes::submit(const Request& request, const Schemas::Schema& fresh_schema) {
  const auto batch = parse_batch(message_text(*request.http, {}));
  const auto allowed =
      batch.ok() ? request.check(batch->terms.to, batch->terms.message) : batch.error();
  if (!allowed.ok()) {
    answer_batch(request, allowed.error());
    return;
  }
  const auto schema = fresh_schema != nullptr ? fresh_schema : schemas_.recall(batch->terms.to);
  auto parts = schema != nullptr ? encode_batch(*schema, *batch) : Problem{};
  if (parts.ok()) {
    std::string id = batch->id.empty() ? fmt::format("http-{:016x}", random_.next()) : batch->id;
    send_part(std::make_shared<Upload>(
        Upload{request, std::move(id), batch->terms.after, std::move(*parts)}));
  } else if (fresh_schema != nullptr) {
    answer_batch(request, parts.error());
  } else {
    // A remembered schema refuses nothing. The body is parsed again afterwards, so that only one
    // request at a time holds parsed JSON.
    schemas_.describe(batch->terms.to, [this, request](const Checked<Schemas::Schema>& described) {
      described.ok() ? submit(request, *described) : answer_batch(request, described.error());
    });
  }
}

void BatchRoutes::send_part(const std::shared_ptr<Upload>& upload) {
  auto& [earlier, last] = upload->parts;
  const bool is_last = earlier.empty();
  auto part =
      is_last ? std::move(last) : base::from_wire<control::SubmitBatch>(earlier.front()).value();
  if (!is_last) {
    earlier.pop_front();
  }
  part.after = upload->after;
  const auto take = [this, upload, is_last](const Checked<control::BatchSubmitted>& reply) {
    const HttpHeaders::value_type location{"Location", batch_path(upload->id)};
    if (!reply.ok()) {
      Problem problem = reply.error();
      if (upload->has_begun && problem.outcome == "not_run") {
        problem.outcome = "may_have_run";
      }
      // A request without an id learns the one with which it can be repeated.
      if (problem.outcome == "may_have_run") {
        problem.headers.push_back(location);
      }
      answer_batch(upload->request, problem);
    } else if (is_last) {
      answer_batch(upload->request,
                   HttpResponse{202, batch_json(*reply) + "\n", "application/json", {location}});
    } else {
      upload->after = reply->next;
      upload->has_begun = true;
      send_part(upload);
    }
  };
  calls_.ask(call_to(upload->request, upload->id, true), std::move(part), take);
}

void BatchRoutes::use(const Request& request, const control::BatchStatus& status) {
  const Route& route = request.route;
  Call call = call_to(request, status.id, route.what != Route::What::retry_batch);
  if (route.what == Route::What::cancel_batch) {
    relay(request, std::move(call), control::CancelBatch{status.to, status.message});
  } else if (route.what == Route::What::retry_batch) {
    relay(request, std::move(call), control::RetryBatch{status.to, status.message});
  } else if (route.what == Route::What::read_batch) {
    relay(request, std::move(call),
          control::ReadBatch{status.to, status.message, route.from, route.limit, route.waits});
  } else {
    follow(request, status);
  }
}

void BatchRoutes::follow(const Request& request, const control::BatchStatus& status) {
  std::uint64_t from = request.route.from;
  if (const std::string_view text = request.http->header("Last-Event-ID"); !text.empty()) {
    const auto last = parse_count(text);
    if (!last || *last == std::numeric_limits<std::uint64_t>::max()) {
      answer_batch(request,
                   Problem{400, "invalid_argument", "Last-Event-ID is the position of a result"});
      return;
    }
    from = *last + 1;
  }
  auto check = [check = request.check, status] { return check(status.to, status.message); };
  std::make_shared<Feed>(server_, batch_source(calls_, status, from), Feed::Pace::wait)
      ->add({request.http, std::move(check), request.answered});
}

}  // namespace troupe::node::gateway
