#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "base/text/classic_locale.hpp"
#include "gateway/api/request.hpp"
#include "gateway/api/request_json.hpp"

namespace troupe::node::gateway {

namespace {

/// A request that submits a batch, with the parts that are not stored yet.
struct Upload {
  Request request;
  Schemas::Schema fresh_schema{};  ///< null unless the pool was asked for this request
  std::string pool{};
  std::string id{};
  std::string after{};
  PostedParts parts{};
  control::BatchPlan plan{};
  bool has_begun = false;

  [[nodiscard]] std::string location() const { return location_of(Route::What::show_batch, id); }
};

void parse_upload(const std::shared_ptr<Upload>& upload);

/// Adds what has become of the batch.
Problem problem_of_upload(Problem problem, const Upload& upload) {
  if (upload.has_begun && problem.outcome == "not_run") {
    problem.outcome = "may_have_run";
  }
  // A request without an id learns the one with which it can be repeated or cancelled.
  if (upload.has_begun || problem.outcome == "may_have_run") {
    problem.headers.emplace_back("Location", upload.location());
    problem.detail += fmt::format(
        "; the batch {} may be incomplete: repeat the request with this id, or cancel it",
        upload.id);
  } else if (!upload.after.empty() && (problem.status == 400 || problem.status == 404)) {
    problem.detail += after_as_list_advice;
  }
  return problem;
}

void send_part(const std::shared_ptr<Upload>& upload) {
  auto& earlier = upload->parts.earlier;
  const bool is_last = earlier.empty();
  auto part = is_last ? std::move(upload->parts.last)
                      : base::from_wire<control::SubmitBatch>(earlier.front()).value();
  if (!is_last) {
    earlier.pop_front();
  }
  part.after = upload->after;
  auto take = [upload, is_last](const Checked<control::BatchSubmitted>& reply) {
    if (!reply.ok()) {
      upload->request.answer(problem_of_upload(reply.error(), *upload));
    } else if (is_last && reply->status.is_cancelled) {
      upload->request.answer(
          Problem{422,
                  "refused",
                  "the batch " + upload->id + " is cancelled, so none of its jobs begins",
                  "refusal",
                  {{"Location", upload->location()}}});
    } else if (is_last) {
      upload->request.answer(HttpResponse{
          202, answer_json(*reply) + "\n", "application/json", {{"Location", upload->location()}}});
    } else {
      upload->after = reply->next;
      upload->has_begun = true;
      send_part(upload);
    }
  };
  Call call = upload->request.call_to(control::batch_prefix + upload->id, true);
  if (!part.after.empty() || upload->plan == control::BatchPlan{}) {
    upload->request.gateway.calls.ask(std::move(call), std::move(part), std::move(take));
    return;
  }
  control::PlanBatch first{.to = part.to, .message = part.message, .plan = upload->plan};
  first.part = std::move(part);
  upload->request.gateway.calls.ask(std::move(call), std::move(first), std::move(take));
}

void encode_upload(const std::shared_ptr<Upload>& upload, PostedBatch batch) {
  const Request& request = upload->request;
  upload->pool = batch.terms.to;
  upload->id = std::move(batch.id);
  upload->after = batch.terms.after;
  upload->plan = std::move(batch.plan);
  const auto allowed = request.check_pool(upload->pool, batch.terms.message);
  const auto schema = upload->fresh_schema != nullptr
                          ? upload->fresh_schema
                          : request.gateway.schemas.recall(upload->pool);
  auto then = [upload, allowed,
               allows_unhosted = batch.allows_unhosted](Checked<PostedParts> parts) {
    if (!allowed.ok()) {
      upload->request.answer(allowed.error());
    } else if (parts.ok()) {
      if (upload->id.empty()) {
        upload->id = fmt::format("http-{:016x}", upload->request.gateway.random.next());
      }
      upload->parts = std::move(*parts);
      send_part(upload);
    } else if (upload->fresh_schema != nullptr) {
      upload->request.answer(parts.error());
    } else {
      // A remembered schema refuses nothing. The body is parsed again afterwards, so that only one
      // request at a time holds parsed JSON.
      const auto take = [upload](const Checked<Schemas::Schema>& described) {
        if (described.ok()) {
          upload->fresh_schema = *described;
          parse_upload(upload);
        } else {
          upload->request.answer(described.error());
        }
      };
      upload->request.gateway.schemas.describe_pool(upload->pool, allows_unhosted, take);
    }
  };
  // To free a million values takes long too, so the converter gets them in any case.
  auto work = [schema, is_allowed = allowed.ok(),
               batch = std::move(batch)]() mutable -> Checked<PostedParts> {
    const PostedBatch own = std::move(batch);
    return is_allowed && schema != nullptr ? encode_batch(*schema, own) : Problem{};
  };
  request.gateway.converter.run(request.http->body().size(), request.http, std::move(work),
                                std::move(then));
}

void parse_upload(const std::shared_ptr<Upload>& upload) {
  const MessageText text = message_text(*upload->request.http, {});
  upload->request.gateway.converter.run(
      text.json.size(), upload->request.http, [text] { return parse_batch(text); },
      [upload](Checked<PostedBatch> batch) {
        if (batch.ok()) {
          encode_upload(upload, std::move(*batch));
        } else {
          upload->request.answer(batch.error());
        }
      });
}

void cancel_prefix(const Request& request, control::CancelWork command) {
  // The service has to give up before this request does, or a partial answer would be lost.
  command.wait_ms = static_cast<std::uint32_t>(
      std::max<std::int64_t>(request.route.timeout * 2 / 3 / std::chrono::milliseconds{1}, 1));
  relay(request, request.plain_call_to_control(), std::move(command));
}

Call call_to_batch(const Request& request, bool may_repeat) {
  return request.call_to(control::batch_prefix + request.route.name, may_repeat);
}

void answer_page(Request& request, BatchReads::Page page) {
  request.booking = std::move(page.booking);
  answer_by_converter(request, page.bytes, [results = std::move(page.results)]() mutable {
    return answer_json(std::exchange(results, {}));
  });
}

void read_results(const Request& request, const control::BatchStatus& batch) {
  const Route& route = request.route;
  const bool is_in_order = route.what == Route::What::read_replies;
  const auto from = is_in_order ? route.from : position_in(batch, route.from);
  if (!from.ok()) {
    request.answer(from.error());
    return;
  }
  const std::uint64_t in_order = batch.is_over() ? batch.size : 0;
  request.gateway.reads.read(call_to_batch(request, true),
                             {batch.to, batch.message, *from, route.limit, route.waits, route.job},
                             is_in_order, is_in_order ? in_order : batch.ended(),
                             unless_failed(request, answer_page));
}

Checked<std::uint64_t> first_event_of(const Request& request, const control::BatchStatus& batch) {
  const std::string_view text = request.http->header("Last-Event-ID");
  if (text.empty()) {
    return position_in(batch, request.route.from);
  }
  const auto last = base::parse_number<std::uint64_t>(text);
  if (!last || *last == std::numeric_limits<std::uint64_t>::max()) {
    return bad_request("Last-Event-ID is the position of a result");
  }
  return position_in(batch, *last + 1);
}

void follow_results(const Request& request, const control::BatchStatus& batch) {
  const auto position = first_event_of(request, batch);
  if (!position.ok()) {
    request.answer(position.error());
    return;
  }
  Gateway& gateway = request.gateway;
  std::make_shared<Feed>(
      gateway.run_after, gateway.room,
      batch_source(gateway.calls, gateway.reads, gateway.converter, batch, *position),
      Feed::Pace::wait)
      ->add({request.http, [request, batch] { return request.check_pool(batch.to, batch.message); },
             [&gateway](int status) { gateway.count(nullptr, status); }});
}

void answer_job(const Request& request, control::JobStatus job) {
  const std::size_t bytes = job.input.size() + job.reply.size();
  request.booking->resize(bytes);
  answer_by_converter(request, bytes, [status = std::move(job)]() mutable {
    return answer_json(std::exchange(status, {}));
  });
}

/// A reply may be as large as a page of results, so it waits for room in the same way.
void read_job(const Request& request, const control::ShowJob& question) {
  request.gateway.room.book(control::batch_prefix + request.route.name,
                            [booked = request, question](AnswerRoom::Booking booking) mutable {
                              booked.booking = std::move(booking);
                              if (booked.http->is_open()) {
                                ask_for(booked, call_to_batch(booked, true), question, answer_job);
                              } else {
                                booked.answer(Problem{503, "cancelled", "the client has gone"});
                              }
                            });
}

void use_batch(const Request& request, const control::BatchStatus& batch) {
  using enum Route::What;
  const Route& route = request.route;
  if (const auto allowed = request.check_pool(batch.to, batch.message); !allowed.ok()) {
    request.answer(allowed.error());
    return;
  }
  // A second retry could give new attempts to a job that has failed again meanwhile.
  const Call call = call_to_batch(request, route.what != retry_batch && route.what != retry_job);
  switch (route.what) {
    case read_batch:
    case read_replies: read_results(request, batch); break;
    case follow_batch: follow_results(request, batch); break;
    case cancel_batch: relay(request, call, control::CancelBatch{batch.to, batch.message}); break;
    case retry_batch: relay(request, call, control::RetryBatch{batch.to, batch.message}); break;
    case accept_batch: relay(request, call, control::AcceptBatch{batch.to, batch.message}); break;
    case show_job: read_job(request, {batch.to, batch.message, route.index}); break;
    case read_output:
      relay(request, request.call_to(control::actor_name, true),
            control::ReadOutput{batch.to, batch.message,
                                route.name + '/' + std::to_string(route.index), route.after});
      break;
    case retry_job:
    case cancel_job:
      relay(request, call,
            control::SteerJob{batch.to, batch.message, route.index, route.what == cancel_job});
      break;
    default:
      relay(request, call,
            control::PauseBatch{batch.to, batch.message, route.what == resume_batch});
  }
}

}  // namespace

void serve_batches(Request request) {
  const Route& route = request.route;
  if (route.what == Route::What::submit_batch) {
    parse_upload(actors::make_shared_block<Upload>(Upload{std::move(request)}));
  } else if (route.what == Route::What::list_batches) {
    relay(request, request.plain_call_to_control(),
          control::ListBatches{route.prefix, route.after, route.limit});
  } else if (route.what == Route::What::show_batch) {
    relay(request, call_to_batch(request, true), control::ShowBatch{});
  } else if (route.what == Route::What::cancel_batches) {
    parse_body_of(request, parse_cancel_of_prefix, cancel_prefix);
  } else {
    // Only the batch knows its pool, by which the patterns of a key decide.
    ask_for(request, call_to_batch(request, true), control::ShowBatch{}, use_batch);
  }
}

}  // namespace troupe::node::gateway
