#include "gateway/api/job_routes.hpp"

#include <type_traits>
#include <utility>

#include "gateway/api/job_json.hpp"
#include "gateway/api/message_body.hpp"
#include "gateway/api/pool_json.hpp"

namespace troupe::node::gateway {

namespace {

/// The order of a route for a pool. For any other route, only the check of the body counts.
Checked<control::SteerPool> order_in_body(Route::What what, std::string_view body) {
  if (what == Route::What::limit_pool) {
    return parse_limits(body);
  }
  if (const auto checked = check_no_fields(body); !checked.ok()) {
    return checked.error();
  }
  return control::SteerPool{.pauses = what == Route::What::pause_pool};
}

}  // namespace

void JobRoutes::handle(const Request& request) {
  if (request.route.what == Route::What::show_job ||
      request.route.what == Route::What::read_output) {
    find_batch(request);
    return;
  }
  if (serve_pools(request)) {
    return;
  }
  const std::string_view body = request.http->body();
  converter_.run(
      body.size(), request.http,
      [what = request.route.what, body] { return order_in_body(what, body); },
      [this, request](Checked<control::SteerPool> order) {
        if (!order.ok()) {
          answer(request, order.error());
        } else if (request.route.is_for_pools()) {
          steer_pool(request, std::move(*order));
        } else {
          find_batch(request);
        }
      });
}

/// Only the batch knows its pool, by which the patterns of a key decide.
void JobRoutes::find_batch(const Request& request) {
  calls_.ask(call_for(request, true), control::ShowBatch{},
             [this, request](const Checked<control::BatchStatus>& batch) {
               const auto allowed =
                   batch.ok() ? request.check(batch->to, batch->message) : batch.error();
               if (allowed.ok()) {
                 use(request, *batch);
               } else {
                 answer(request, allowed.error());
               }
             });
}

void JobRoutes::use(const Request& request, const control::BatchStatus& batch) {
  const Route& route = request.route;
  const auto give_status = [this, request](const Checked<control::BatchStatus>& done) {
    answer(request, done.ok() ? Checked<std::string>{batch_json(*done)} : done.error());
  };
  if (route.what == Route::What::show_job) {
    show(request, {batch.to, batch.message, route.index});
  } else if (route.what == Route::What::read_output) {
    read_output(request, batch);
  } else if (route.what == Route::What::retry_job || route.what == Route::What::cancel_job) {
    const bool cancels = route.what == Route::What::cancel_job;
    // A second retry could give new attempts to a job that has failed again meanwhile.
    calls_.ask(call_for(request, cancels),
               control::SteerJob{batch.to, batch.message, route.index, cancels},
               [this, request](const Checked<control::JobSteered>& done) {
                 answer(request, done.ok() ? Checked<std::string>{job_json(*done)} : done.error());
               });
  } else if (route.what == Route::What::accept_batch) {
    calls_.ask(call_for(request, true), control::AcceptBatch{batch.to, batch.message}, give_status);
  } else {
    calls_.ask(
        call_for(request, true),
        control::PauseBatch{batch.to, batch.message, route.what == Route::What::resume_batch},
        give_status);
  }
}

void JobRoutes::read_output(const Request& request, const control::BatchStatus& batch) {
  const Route& route = request.route;
  Call call = call_for(request, true);
  call.name = control::actor_name;
  calls_.ask(std::move(call),
             control::ReadOutput{batch.to, batch.message,
                                 route.name + '/' + std::to_string(route.index), route.after},
             [this, request](const Checked<control::JobOutput>& read) {
               answer(request, read.ok() ? reply_json(base::to_wire_by_name(*read)) : read.error());
             });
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
        [status = std::move(*job)]() mutable { return job_json(std::exchange(status, {})); },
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
    calls_.ask(call_for(request, true), question,
               [take, held = std::move(booking)](Checked<control::JobStatus> job) mutable {
                 take(std::move(job), std::move(held));
               });
  });
}

template <class Message, class ToJson>
void JobRoutes::ask_control(const Request& request, Message message, ToJson to_json) {
  // A repeated first step would also retry the jobs that have failed again meanwhile.
  Call call = call_for(request, !std::is_same_v<Message, control::SteerFailedJobs>);
  call.name = control::actor_name;
  calls_.ask(
      std::move(call), std::move(message),
      [this, request, convert = std::move(to_json)](const Checked<typename Message::Reply>& reply) {
        answer(request, reply.ok() ? Checked<std::string>{convert(*reply)} : reply.error());
      });
}

void JobRoutes::steer_pool(const Request& request, control::SteerPool order) {
  order.pool = request.route.name;
  ask_control(request, std::move(order), [](const auto& done) { return job_json(done); });
}

bool JobRoutes::serve_pools(const Request& request) {
  const Route& route = request.route;
  const std::string_view body = request.http->body();
  switch (route.what) {
    case Route::What::list_pools: ask_control(request, control::WorkLoad{}, pools_json); break;
    case Route::What::show_pool:
      ask_control(request, control::WorkLoad{.receiver = route.name},
                  [name = route.name](const auto& load) { return pool_json(load, name); });
      break;
    case Route::What::list_failed_jobs:
      ask_control(request,
                  control::ListEndedJobs{.filter = {.receiver = route.name,
                                                    .failure = route.failure,
                                                    .state = "failed",
                                                    .since = route.since,
                                                    .until = route.until},
                                         .after = route.after,
                                         .limit = route.limit},
                  failed_jobs_json);
      break;
    case Route::What::retry_pool:
    case Route::What::accept_pool:
      converter_.run(
          body.size(), request.http, [body] { return parse_failed_jobs_step(body); },
          [this, request](Checked<control::SteerFailedJobs> step) {
            if (!step.ok()) {
              answer(request, step.error());
              return;
            }
            step->receiver = request.route.name;
            step->accepts = request.route.what == Route::What::accept_pool;
            ask_control(request, std::move(*step), failed_jobs_step_json);
          });
      break;
    default: return false;
  }
  return true;
}

void JobRoutes::answer(const Request& request, Checked<std::string> json,
                       AnswerRoom::Booking booking) {
  if (!json.ok()) {
    const Problem& problem = json.error();
    request.answered(problem.status);
    request.http->respond(response_of(problem));
    return;
  }
  *json += '\n';
  room_.hold(request.http, json->size(), std::move(booking));
  request.answered(200);
  request.http->respond(HttpResponse{200, std::move(*json), "application/json"});
}

Call JobRoutes::call_for(const Request& request, bool may_repeat) const {
  return {.name = control::batch_prefix + request.route.name,
          .deadline = calls_.now() + request.route.timeout,
          .may_repeat = may_repeat,
          .traceparent = std::string{request.http->header("traceparent")},
          .client = request.http,
          .key = request.key};
}

}  // namespace troupe::node::gateway
