#include <memory>
#include <stdexcept>

#include "actors/activation.hpp"
#include "actors/state/job_context.hpp"
#include "clients/cpp/client.hpp"

namespace troupe::clients {

namespace {

/// What ClusterAccess::connection points to.
struct ConnectionOfJobs {
  explicit ConnectionOfJobs(const actors::detail::ClusterAccess& access)
      : session(open_session(DialerOptions{parse_servers(access.server).value(), access.cluster,
                                           access.keys, "job", true},
                             {})) {}
  /// Ends the calls of handlers that still wait.
  ~ConnectionOfJobs() { session.connection->close(); }
  ConnectionOfJobs(const ConnectionOfJobs&) = delete;
  ConnectionOfJobs& operator=(const ConnectionOfJobs&) = delete;

  const Session session;
};

std::shared_ptr<actors::detail::ClusterAccess> access_of_job(const actors::JobContext& job) {
  const actors::detail::JobState* const state = actors::detail::state_of_job(job);
  if (state == nullptr) {
    throw std::logic_error{
        "job.client() needs a job, and this message has come by ask or tell: submit it in a batch "
        "or with deliver(), or make a troupe::Client of your own"};
  }
  auto access = state->host ? state->host->access() : nullptr;
  if (!access || access->server.empty()) {
    throw std::logic_error{
        "job.client() needs a node that listens on a port, and this job runs in a test kit or a "
        "simulation: test this handler with a real troupe::Node"};
  }
  // The jobs that it waits for, and the batch itself, may need this very thread.
  if (const auto actor = actors::Activation::current(); actor && !actor.status().has_own_thread) {
    throw std::logic_error{"job.client() in a handler of '" + std::string{actor.status().name} +
                           "' would block a thread that all actors share: give the pool "
                           ".own_thread or .own_process"};
  }
  return access;
}

/// All jobs of a process share its connection, which their node closes when it ends.
Session session_of_job(const actors::JobContext& job) {
  const auto shared = access_of_job(job);
  actors::detail::ClusterAccess& access = *shared;
  const base::MutexLock lock{access.mutex};
  if (!access.connection) {
    access.connection = std::make_shared<ConnectionOfJobs>(access);
  }
  Session session = static_cast<const ConnectionOfJobs*>(access.connection.get())->session;
  session.is_lent = true;
  session.job = job.id();
  session.stop = job.stop_token();
  session.trace = actors::detail::state_of_job(job)->trace;
  return session;
}

}  // namespace

JobClient::JobClient(const actors::JobContext& job) : Client(session_of_job(job)) {}

}  // namespace troupe::clients
