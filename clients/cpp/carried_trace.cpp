#include "clients/cpp/carried_trace.hpp"

#include "protocol/batch_protocol.hpp"
#include "protocol/control_protocol.hpp"
#include "protocol/watch_protocol.hpp"

namespace troupe::clients {

void carry_trace(const base::TraceContext& trace, Request& request) {
  using namespace node::control;
  if (trace && !request.trace &&
      (!request.target.starts_with("system/") ||
       is_one_of<SubmitBatch, PlanBatch, Publish, SetSchedule, RunSchedule>(request.type))) {
    request.trace = trace;
  }
}

base::TraceContext trace_of_command(std::string_view job_id, std::string_view traceparent) {
  return job_id.empty() ? base::TraceContext{}
                        : base::trace_of_caller(traceparent).value_or(base::TraceContext{});
}

}  // namespace troupe::clients
