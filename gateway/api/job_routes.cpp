#include "gateway/api/job_routes.hpp"

#include <functional>
#include <type_traits>
#include <utility>

#include "gateway/api/answer_json.hpp"
#include "gateway/api/request_json.hpp"

namespace troupe::node::gateway {

namespace {

/// After a typo the real pool goes on, so a script must not take this for done.
Checked<std::string> steered_json(const control::PoolSteered& steered) {
  if (steered.is_known || steered.after == control::PoolRule{steered.after.pool}) {
    return answer_json(steered);
  }
  return Problem{
      404, "not_found",
      "no node hosts '" + steered.after.pool +
          "', and no job or worker waits for it; the rule is stored for workers that come later",
      "refusal"};
}

}  // namespace

void JobRoutes::handle(const Request& request) {
  if (request.route.is_for_pools()) {
    serve_pools(request);
  } else {
    find_batch(request, std::bind_front(&JobRoutes::use, this));
  }
}

template <class Message>
void JobRoutes::ask_control(const Request& request, Message message) {
  // A repeated first step would also retry the jobs that have failed again meanwhile.
  constexpr bool may_repeat = !std::is_same_v<Message, control::SteerFailedJobs>;
  Call call = call_to(request, control::actor_name, may_repeat);
  if constexpr (std::is_same_v<Message, control::SteerPool>) {
    calls_.ask(std::move(call), std::move(message),
               [this, request](const Checked<control::PoolSteered>& steered) {
                 answer(request, steered.ok() ? steered_json(*steered) : steered.error());
               });
  } else {
    relay(request, std::move(call), std::move(message));
  }
}

template <class Message, class Parse>
void JobRoutes::send_command(const Request& request, std::string Message::* pool, Parse parse) {
  converter_.run(request.http->body().size(), request.http, std::move(parse),
                 [this, request, pool](Checked<Message> message) {
                   if (!message.ok()) {
                     answer(request, message.error());
                     return;
                   }
                   (*message).*pool = request.route.name;
                   ask_control(request, std::move(*message));
                 });
}

void JobRoutes::use(const Request& request, const control::BatchStatus& batch) {
  const Route& route = request.route;
  if (route.what == Route::What::show_job) {
    show(request, {batch.to, batch.message, route.index});
  } else if (route.what == Route::What::read_output) {
    ask_control(request,
                control::ReadOutput{batch.to, batch.message,
                                    route.name + '/' + std::to_string(route.index), route.after});
  } else if (route.what == Route::What::retry_job || route.what == Route::What::cancel_job) {
    const bool cancels = route.what == Route::What::cancel_job;
    // A second retry could give new attempts to a job that has failed again meanwhile.
    relay(request, call_to_batch(request, cancels),
          control::SteerJob{batch.to, batch.message, route.index, cancels});
  } else if (route.what == Route::What::accept_batch) {
    relay(request, call_to_batch(request, true), control::AcceptBatch{batch.to, batch.message});
  } else {
    relay(request, call_to_batch(request, true),
          control::PauseBatch{batch.to, batch.message, route.what == Route::What::resume_batch});
  }
}

/// A reply may be as large as a page of results, so it waits for room in the same way.
void JobRoutes::show(const Request& request, const control::ShowJob& question) {
  const auto take = [this, request](Checked<control::JobStatus> job, AnswerRoom::Booking booking) {
    if (!job.ok()) {
      answer(request, job.error());
      return;
    }
    const std::size_t bytes = job->input.size() + job->reply.size();
    booking->resize(bytes);
    converter_.run(
        bytes, request.http,
        [status = std::move(*job)]() mutable { return answer_json(std::exchange(status, {})); },
        [this, request, held = std::move(booking)](std::string json) mutable {
          answer(request, std::move(json), std::move(held));
        });
  };
  room_.book(control::batch_prefix + request.route.name, [this, request, question,
                                                          take](AnswerRoom::Booking booking) {
    if (!request.http->is_open()) {
      answer(request, Problem{503, "cancelled", "the client has gone"});
      return;
    }
    calls_.ask(call_to_batch(request, true), question,
               [take, held = std::move(booking)](Checked<control::JobStatus> job) mutable {
                 take(std::move(job), std::move(held));
               });
  });
}

void JobRoutes::serve_pools(const Request& request) {
  const Route& route = request.route;
  const std::string_view body = request.http->body();
  switch (route.what) {
    case Route::What::list_pools: ask_control(request, control::WorkLoad{}); break;
    case Route::What::show_pool: show_pool(request); break;
    case Route::What::list_failed_jobs:
      ask_control(request, control::ListEndedJobs{.filter = {.receiver = route.name,
                                                             .failure = route.failure,
                                                             .state = "failed",
                                                             .since = route.since,
                                                             .until = route.until},
                                                  .after = route.after,
                                                  .limit = route.limit});
      break;
    case Route::What::retry_pool:
    case Route::What::accept_pool:
      send_command(request, &control::SteerFailedJobs::receiver,
                   [body, accepts = route.what == Route::What::accept_pool] {
                     return parse_failed_jobs_step(body, accepts);
                   });
      break;
    case Route::What::limit_pool:
      send_command(request, &control::SteerPool::pool, [body] { return parse_limits(body); });
      break;
    default:
      ask_control(request, control::SteerPool{route.name, route.what == Route::What::pause_pool});
  }
}

void JobRoutes::show_pool(const Request& request) {
  Call call = call_to(request, control::actor_name, true);
  calls_.ask(std::move(call), control::WorkLoad{.receiver = request.route.name},
             [this, request](const Checked<control::WorkLoadReply>& load) {
               answer(request, load.ok() ? pool_json(*load, request.route.name) : load.error());
             });
}

}  // namespace troupe::node::gateway
