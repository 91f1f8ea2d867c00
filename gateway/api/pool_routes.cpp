#include <utility>

#include "gateway/api/request.hpp"
#include "gateway/api/request_json.hpp"

namespace troupe::node::gateway {

namespace {

void answer_steered(const Request& request, const control::PoolSteered& steered) {
  if (steered.is_known || steered.after == control::PoolRule{steered.after.pool}) {
    request.answer_in_json(answer_json(steered));
    return;
  }
  // After a typo the real pool goes on, so a script must not take this for done.
  request.answer(Problem{
      404, "not_found",
      "no node hosts '" + steered.after.pool +
          "', and no job or worker waits for it; the rule is stored for workers that come later",
      "refusal"});
}

void steer_pool(const Request& request, control::SteerPool command) {
  command.pool = request.route.name;
  ask_for(request, request.call_to(control::actor_name, true), std::move(command), answer_steered);
}

void steer_failed_jobs(const Request& request, control::SteerFailedJobs command) {
  command.receiver = request.route.name;
  // A repeated first step would also retry the jobs that have failed again meanwhile.
  relay(request, request.call_to(control::actor_name, false), std::move(command));
}

void answer_pool(const Request& request, const control::WorkLoadReply& load) {
  request.answer_in_json(pool_json(load, request.route.name));
}

}  // namespace

void serve_pools(const Request& request) {
  using enum Route::What;
  const Route& route = request.route;
  const Call read = request.call_to(control::actor_name, true);
  switch (route.what) {
    case list_pools: relay(request, read, control::WorkLoad{}); break;
    case show_pool:
      ask_for(request, read, control::WorkLoad{.receiver = route.name}, answer_pool);
      break;
    case list_failed_jobs:
      relay(request, read,
            control::ListEndedJobs{.filter = {.receiver = route.name,
                                              .failure = route.failure,
                                              .state = "failed",
                                              .since = route.since,
                                              .until = route.until},
                                   .after = route.after,
                                   .limit = route.limit});
      break;
    case retry_pool: parse_body_of(request, parse_retry_step, steer_failed_jobs); break;
    case accept_pool: parse_body_of(request, parse_accept_step, steer_failed_jobs); break;
    case limit_pool: parse_body_of(request, parse_limits, steer_pool); break;
    default: steer_pool(request, {.pauses = route.what == pause_pool});
  }
}

}  // namespace troupe::node::gateway
