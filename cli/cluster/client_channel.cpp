#include "cli/cluster/client_channel.hpp"

#include <poll.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "cli/payload/duration.hpp"
#include "clients/cpp/carried_trace.hpp"
#include "clients/cpp/connection.hpp"
#include "protocol/control_protocol.hpp"
#include "protocol/stream_protocol.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::cli {

namespace {

/// The node reports at the deadline how a request ended. This allows that report to arrive.
constexpr base::Duration report_grace = std::chrono::milliseconds{500};
/// Requests with more bytes in all do not travel together, but one after the other.
constexpr std::size_t together_bytes_max = std::size_t{4} << 20U;

Request client_request_of(Request request, const base::TraceContext& job_trace) {
  // The commands know from the actor's description what they may repeat.
  request.repeat = clients::Repeat::never;
  clients::carry_trace(job_trace, request);
  return request;
}

template <class... Messages>
bool is_control_request(const Request& request) {
  return request.target == node::control::actor_name &&
         node::control::is_one_of<Messages...>(request.type);
}

/// Commands ask these before their own messages. They change nothing, and any node can answer.
bool is_lost_question(const Request& request, const clients::Answer& answer) {
  using namespace node::control;
  return answer.error && !answer.unsent && answer.error->outcome == base::Outcome::node_lost &&
         is_control_request<Describe, Types, List, Why, Status, WorkLoad>(request);
}

/// The C++ client, with the types of the commands.
class ClientCluster final : public Cluster {
 public:
  ClientCluster(const Settings& settings, const base::Clock& clock)
      : connection_(std::make_shared<clients::Connection>(
            clients::DialerOptions{settings.servers, settings.cluster, settings.keys, "cli"},
            report_grace, clock)),
        servers_(settings.servers.size()),
        trace_(clients::trace_of_command(settings.job_id, settings.traceparent)) {}

  clients::Answer request(const Request& request) override {
    using node::control::ReadStream;
    clients::Request own = client_request_of(request, trace_);
    const bool reads_stream = is_control_request<ReadStream>(request);
    // Only that node knows the reader, also if the client has moved on.
    if (reads_stream && base::from_wire<ReadStream>(request.body).value_or({}).reader != 0) {
      own.connection = stream_connection_;
    }
    clients::Answer answer = connection_->ask(std::move(own));
    for (std::size_t asked = 1; asked < servers_ && is_lost_question(request, answer); ++asked) {
      answer = connection_->ask(client_request_of(request, trace_));
    }
    if (reads_stream && !answer.error) {
      stream_connection_ = answer.connection;
    }
    return with_timeout_named(std::move(answer), request.timeout);
  }

  std::vector<clients::Answer> request_all(std::span<const Request> requests) override {
    std::size_t bytes = 0;
    for (const Request& request : requests) {
      bytes += request.body.size();
    }
    if (bytes > together_bytes_max) {
      return Cluster::request_all(requests);
    }
    std::vector<clients::Request> all;
    for (const Request& request : requests) {
      all.push_back(client_request_of(request, trace_));
    }
    std::vector<clients::Answer> answers;
    for (const auto& call : connection_->start_all(std::move(all))) {
      (void)connection_->wait(*call);
      answers.push_back(
          with_timeout_named(std::move(call->answer), requests[answers.size()].timeout));
    }
    return answers;
  }

  std::shared_ptr<clients::Connection> connection() override { return connection_; }

  void pause(base::Duration duration) override {
    const auto time = std::chrono::ceil<std::chrono::milliseconds>(duration);
    poll(nullptr, 0, static_cast<int>(std::max<std::int64_t>(time.count(), 0)));
  }

 private:
  const std::shared_ptr<clients::Connection> connection_;
  const std::size_t servers_;
  const base::TraceContext trace_;
  std::uint64_t stream_connection_ = 0;
};

}  // namespace

clients::Answer with_timeout_named(clients::Answer answer, base::Duration timeout) {
  if (answer.error && answer.error->reason == clients::no_answer_text) {
    answer.error->reason = "no answer came in " + duration_text(timeout);
  }
  return answer;
}

std::unique_ptr<Cluster> connect_cluster(const Settings& settings, const base::Clock& clock) {
  return std::make_unique<ClientCluster>(settings, clock);
}

}  // namespace troupe::cli
