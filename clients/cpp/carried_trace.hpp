#pragma once

#include <string_view>

#include "base/trace_context.hpp"
#include "clients/cpp/call.hpp"

// How the client of a job continues the job's trace.

namespace troupe::clients {

/// Puts the request into the trace if it gives work to the cluster: a message to a user's actor, a
/// submit, a publish, or the start of a schedule. Reads stay out, because a wait for results would
/// add a span each second. A request keeps a trace that it has.
void carry_trace(const base::TraceContext& trace, Request& request);

/// The trace of a process that a pool of commands has started, by its variables TROUPE_JOB_ID and
/// TRACEPARENT. Outside of a job it is empty, because other tools set TRACEPARENT too.
[[nodiscard]] base::TraceContext trace_of_command(std::string_view job_id,
                                                  std::string_view traceparent);

}  // namespace troupe::clients
