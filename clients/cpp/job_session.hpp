#pragma once

#include "actors/state/job_context.hpp"
#include "clients/cpp/client_options.hpp"

namespace troupe::clients {

/// The session of JobContext::client(). All jobs of a process share its connection, which their
/// node closes when it ends. Thread-safe, and does not connect.
///
/// Throws std::logic_error, with the reason, where a job has no client.
[[nodiscard]] Session session_of_job(const actors::JobContext& job);

}  // namespace troupe::clients
