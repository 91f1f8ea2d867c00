#include "gateway/api/batch_routes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <limits>
#include <utility>

#include "gateway/api/answer_json.hpp"
#include "gateway/api/event_cursor.hpp"
#include "gateway/api/feed.hpp"

namespace troupe::node::gateway {

void BatchRoutes::handle(Request request) {
  const Route& route = request.route;
  if (route.what == Route::What::submit_batch) {
    submit(actors::make_shared_block<Upload>(Upload{std::move(request)}));
  } else if (route.what == Route::What::list_batches) {
    relay(request, {.name = control::actor_name, .deadline = calls_.now() + route.timeout},
          control::ListBatches{route.prefix, route.after, route.limit});
  } else if (route.what == Route::What::show_batch) {
    relay(request, call_to_batch(request, true), control::ShowBatch{});
  } else if (route.what == Route::What::cancel_batches) {
    cancel_prefix(request);
  } else {
    find_batch(request, std::bind_front(&BatchRoutes::use, this));
  }
}

void BatchRoutes::cancel_prefix(const Request& request) {
  const std::string_view body = request.http->body();
  converter_.run(
      body.size(), request.http, [body] { return parse_cancel_of_prefix(body); },
      [this, request](Checked<control::CancelWork> command) {
        if (!command.ok()) {
          answer(request, command.error());
          return;
        }
        // The service has to give up before this request does, or a partial answer would be lost.
        const base::Duration timeout = request.route.timeout;
        command->wait_ms = static_cast<std::uint32_t>(
            std::max<std::int64_t>(timeout * 2 / 3 / std::chrono::milliseconds{1}, 1));
        relay(request,
              {.name = control::actor_name, .deadline = calls_.now() + timeout, .key = request.key},
              *command);
      });
}

void BatchRoutes::submit(const std::shared_ptr<Upload>& upload) {
  const MessageText text = message_text(*upload->request.http, {});
  converter_.run(
      text.json.size(), upload->request.http, [text] { return parse_batch(text); },
      [this, upload](Checked<PostedBatch> batch) {
        if (batch.ok()) {
          encode(upload, std::move(*batch));
        } else {
          answer(upload->request, batch.error());
        }
      });
}

void BatchRoutes::encode(const std::shared_ptr<Upload>& upload, PostedBatch batch) {
  const Request& request = upload->request;
  upload->pool = batch.terms.to;
  upload->id = std::move(batch.id);
  upload->after = batch.terms.after;
  upload->plan = std::move(batch.plan);
  const auto allowed = request.check(upload->pool, batch.terms.message);
  const auto schema =
      upload->fresh_schema != nullptr ? upload->fresh_schema : schemas_.recall(upload->pool);
  auto then = [this, upload, allowed,
               allows_unhosted = batch.allows_unhosted](Checked<PostedParts> parts) {
    if (!allowed.ok()) {
      answer(upload->request, allowed.error());
    } else if (parts.ok()) {
      if (upload->id.empty()) {
        upload->id = fmt::format("http-{:016x}", random_.next());
      }
      upload->parts = std::move(*parts);
      send_part(upload);
    } else if (upload->fresh_schema != nullptr) {
      answer(upload->request, parts.error());
    } else {
      // A remembered schema refuses nothing. The body is parsed again afterwards, so that only one
      // request at a time holds parsed JSON.
      const auto take = [this, upload](const Checked<Schemas::Schema>& described) {
        if (described.ok()) {
          upload->fresh_schema = *described;
          submit(upload);
        } else {
          answer(upload->request, described.error());
        }
      };
      schemas_.describe_pool(upload->pool, allows_unhosted, take);
    }
  };
  // To free a million values takes long too, so the converter gets them in any case.
  auto work = [schema, is_allowed = allowed.ok(),
               batch = std::move(batch)]() mutable -> Checked<PostedParts> {
    const PostedBatch own = std::move(batch);
    return is_allowed && schema != nullptr ? encode_batch(*schema, own) : Problem{};
  };
  converter_.run(request.http->body().size(), request.http, std::move(work), std::move(then));
}

void BatchRoutes::send_part(const std::shared_ptr<Upload>& upload) {
  auto& earlier = upload->parts.earlier;
  const bool is_last = earlier.empty();
  auto part = is_last ? std::move(upload->parts.last)
                      : base::from_wire<control::SubmitBatch>(earlier.front()).value();
  if (!is_last) {
    earlier.pop_front();
  }
  part.after = upload->after;
  auto take = [this, upload, is_last](const Checked<control::BatchSubmitted>& reply) {
    if (!reply.ok()) {
      answer(upload->request, problem_of_upload(reply.error(), *upload));
    } else if (is_last && reply->status.is_cancelled) {
      answer(upload->request,
             Problem{422,
                     "refused",
                     "the batch " + upload->id + " is cancelled, so none of its jobs begins",
                     "refusal",
                     {{"Location", batch_path(upload->id)}}});
    } else if (is_last) {
      HttpResponse accepted{202, answer_json(*reply) + "\n", "application/json"};
      accepted.headers.emplace_back("Location", batch_path(upload->id));
      upload->request.answered(accepted.status);
      upload->request.http->respond(accepted);
    } else {
      upload->after = reply->next;
      upload->has_begun = true;
      send_part(upload);
    }
  };
  Call call = call_to(upload->request, control::batch_prefix + upload->id, true);
  if (!part.after.empty() || upload->plan == control::BatchPlan{}) {
    calls_.ask(std::move(call), std::move(part), std::move(take));
    return;
  }
  control::PlanBatch first{.to = part.to, .message = part.message, .plan = upload->plan};
  first.part = std::move(part);
  calls_.ask(std::move(call), std::move(first), std::move(take));
}

Problem BatchRoutes::problem_of_upload(Problem problem, const Upload& upload) {
  if (upload.has_begun && problem.outcome == "not_run") {
    problem.outcome = "may_have_run";
  }
  // A request without an id learns the one with which it can be repeated or cancelled.
  if (upload.has_begun || problem.outcome == "may_have_run") {
    problem.headers.emplace_back("Location", batch_path(upload.id));
    problem.detail += fmt::format(
        "; the batch {} may be incomplete: repeat the request with this id, or cancel it",
        upload.id);
  } else if (!upload.after.empty() && (problem.status == 400 || problem.status == 404)) {
    problem.detail += after_as_list_advice;
  }
  return problem;
}

void BatchRoutes::use(const Request& request, const control::BatchStatus& status) {
  const Route& route = request.route;
  Call call = call_to_batch(request, route.what != Route::What::retry_batch);
  if (route.what == Route::What::cancel_batch) {
    relay(request, std::move(call), control::CancelBatch{status.to, status.message});
  } else if (route.what == Route::What::retry_batch) {
    relay(request, std::move(call), control::RetryBatch{status.to, status.message});
  } else if (route.what == Route::What::read_batch || route.what == Route::What::read_replies) {
    read(request, status);
  } else {
    follow(request, status);
  }
}

void BatchRoutes::read(const Request& request, const control::BatchStatus& status) {
  const Route& route = request.route;
  const auto take = [this, request](Checked<BatchReads::Page> page) {
    if (!page.ok()) {
      answer(request, page.error());
      return;
    }
    converter_.run(
        page->bytes, request.http,
        [results = std::move(page->results)]() mutable {
          return answer_json(std::exchange(results, {}));
        },
        [this, request, booking = std::move(page->booking)](std::string json) mutable {
          answer(request, std::move(json), std::move(booking));
        });
  };
  Call call = call_to_batch(request, true);
  if (route.what == Route::What::read_replies) {
    reads_.read(std::move(call),
                control::ReadBatchInOrder{status.to, status.message, route.from, route.limit,
                                          route.waits, route.job},
                status.is_over() ? status.size : 0, take);
  } else if (const auto from = position_in(status, route.from); from.ok()) {
    reads_.read(
        std::move(call),
        control::ReadBatch{status.to, status.message, *from, route.limit, route.waits, route.job},
        status.ended(), take);
  } else {
    answer(request, from.error());
  }
}

void BatchRoutes::follow(const Request& request, const control::BatchStatus& status) {
  std::uint64_t from = request.route.from;
  if (const std::string_view text = request.http->header("Last-Event-ID"); !text.empty()) {
    const auto last = parse_count(text);
    if (!last || *last == std::numeric_limits<std::uint64_t>::max()) {
      answer(request,
             Problem{400, "invalid_argument", "Last-Event-ID is the position of a result"});
      return;
    }
    from = *last + 1;
  }
  const auto position = position_in(status, from);
  if (!position.ok()) {
    answer(request, position.error());
    return;
  }
  auto check = [check = request.check, status] { return check(status.to, status.message); };
  std::make_shared<Feed>(run_after_, room_,
                         batch_source(calls_, reads_, converter_, status, *position),
                         Feed::Pace::wait)
      ->add({request.http, std::move(check), request.answered});
}

}  // namespace troupe::node::gateway
