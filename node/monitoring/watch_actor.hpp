#pragma once

#include <string>
#include <vector>

#include "node/monitoring/job_watch.hpp"
#include "node/monitoring/node_watch.hpp"
#include "node/monitoring/topic_listener.hpp"

namespace troupe::node {

/// Asks all nodes what their NodeWatch knows, and merges the replies. The control service forwards
/// these requests, so that those which wait for events take none of its room. Runs on the cluster
/// thread.
class WatchActor final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<control::Top, control::Events, control::History, control::Spans,
                                    control::WorkLoad, SumMarks, control::RunningJobs, NameMessage>;
  static constexpr bool reentrant = true;

  explicit WatchActor(NodeWatch* watch) : watch_(*watch) {}

  actors::Task<control::TopReply> on(control::Top request);
  actors::Task<control::EventsReply> on(control::Events request);
  actors::Task<control::HistoryReply> on(control::History request);
  actors::Task<control::SpansReply> on(control::Spans request);
  actors::Task<control::WorkLoadReply> on(control::WorkLoad request);
  actors::Task<control::WorkLoadReply> on(SumMarks /*unused*/);
  actors::Task<control::RunningJobsReply> on(control::RunningJobs request);
  actors::Task<std::string> on(NameMessage request);

 private:
  /// The replies of the nodes that answer. Adds the others to `unanswered`.
  template <class Request>
  actors::Task<std::vector<typename Request::Reply>> ask_nodes(
      Request request, std::vector<std::string>& unanswered);
  actors::Task<control::EventsReply> collect_events(control::Events request);
  actors::Task<control::WorkLoadReply> count_awake_work(std::string receiver);
  actors::Task<control::WorkLoadReply> count_marked_jobs(std::vector<std::string> unanswered);

  NodeWatch& watch_;
  std::vector<control::ActorLoad> queues_;
  base::TimePoint next_walk_;
};

}  // namespace troupe::node
