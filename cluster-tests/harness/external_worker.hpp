#pragma once

#include <functional>
#include <memory>

#include "actors/state/job_context.hpp"
#include "node/node.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::harness {

/// A worker that is no actor, in a simulation. It speaks control::Work as the client in Python
/// does, and has one place.
///
/// Not thread-safe. Like a process of its own, it keeps its job and its result when its node ends.
/// Only its connection is an actor of that node.
class ExternalWorker {
 public:
  /// What the handler does with a message.
  struct Plan {
    base::Duration time{};
    node::control::Work result{};  ///< its reply, reason, code or retry_after
    bool ignores_stop = false;
    std::shared_ptr<void> guard{};  ///< is released when the handler returns
  };
  using Handler = std::function<Plan(const node::control::Job&, const actors::JobContext&)>;

  /// `request` has the name, and the options that each request repeats.
  ExternalWorker(node::control::Work request, Handler handler);
  ~ExternalWorker();
  ExternalWorker(const ExternalWorker&) = delete;
  ExternalWorker& operator=(const ExternalWorker&) = delete;

  /// Does nothing while it has a connection.
  void connect(node::Node& node);
  /// Its connection ends while the next job is on its way.
  void lose_next_job();
  /// As after SIGTERM: it takes no further job, and stops the one that it has at this time.
  void shut_down(base::TimePoint stops_at);
  /// Whether it has neither a job nor a result.
  [[nodiscard]] bool is_idle() const;
  /// Its process ends, with all that it has. connect() starts another one.
  void kill();

 private:
  struct Process;
  class Connection;

  std::shared_ptr<Process> process_;
};

}  // namespace troupe::harness
