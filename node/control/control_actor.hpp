#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor.hpp"
#include "actors/actor_system.hpp"
#include "actors/patterns/gather.hpp"
#include "base/clock.hpp"
#include "base/wire/message.hpp"
#include "jobs/admin/work_actor.hpp"
#include "jobs/batch/batch_fences.hpp"
#include "jobs/external/job_queue.hpp"
#include "node/control/why.hpp"
#include "node/hosting.hpp"
#include "node/hosting/crews.hpp"
#include "node/monitoring/watch_actor.hpp"
#include "node/names/names_access.hpp"
#include "node/routing/peer/stream_grants.hpp"
#include "protocol/control_protocol.hpp"
#include "protocol/limited_request.hpp"
#include "protocol/stream_protocol.hpp"
#include "protocol/witness_protocol.hpp"

namespace troupe::node {

class NodeCore;

/// Between nodes. The reply is true once the pools of the node obey the rules of this revision, and
/// false if they do not after some seconds.
struct AwaitRules {
  using Reply = bool;
  std::uint64_t revision = 0;
  TROUPE_MESSAGE(AwaitRules, revision)
};

/// The control service "system/control" of a node. The command line and other nodes use it. Runs on
/// the cluster thread, so that it may read the registry.
class ControlActor final : public actors::Actor {
 public:
  using Protocol =
      actors::Protocol<control::Status, control::NodeStats, control::List, control::Types,
                       control::Describe, control::Spawn, control::Stop, control::Drain,
                       control::Cordon, control::Rebalance, control::Ledger, control::Health,
                       control::Why, control::States, control::ReadState, control::EraseState,
                       control::SetState, control::Recall, control::ReadStream,
                       control::Top, control::Events, control::History, control::Spans,
                       control::Listen, control::Publish,
                       control::WorkLoad, control::RunningJobs, control::ListWork,
                       control::ShowWork, control::RetryWork, control::CancelWork, ScanWork,
                       control::SteerFailedJobs,
                       control::ListBlockedBatches, SumMarks, MarksChanged,
                       control::Tree, control::Start, control::Work, WorkElsewhere, FindCrew,
                       CountJobs, CountStashed, control::ReadOutput, ReadRunOutputs,
                       control::ListBatches, control::ReportDeath, control::ListEndedJobs,
                       control::OutlineWork, control::SteerPool, AwaitRules, control::ListSchedules, FenceBatches,
                       AskNames, PassMessages, HoldMessages, EndActivation, NameMessage, SyncNames,
                       LimitedRequest, HasStreamGrant, control::Enums, DoesKindStart, HasNameStarted,
                       control::RemoveNode>;
  /// It answers other requests while it waits for other nodes.
  static constexpr bool reentrant = true;

  explicit ControlActor(NodeCore* core) : core_(core) {}

  actors::Task<control::StatusReply> on(control::Status);
  control::MemberRow on(const control::NodeStats&);
  actors::Task<control::ListReply> on(control::List message);
  actors::Task<control::TypesReply> on(control::Types message);
  actors::Task<control::DescribeReply> on(control::Describe message);
  control::EnumsReply on(const control::Enums& message) const;
  void on(const control::Spawn& message, actors::ReplyTo<control::NameRow> reply);
  void on(const control::Stop& message, actors::ReplyTo<control::NameRow> reply);
  actors::Task<> on(control::Start message, actors::ReplyTo<control::StartReply> reply);
  actors::Task<control::TreeReply> on(control::Tree message);
  void on(const control::Drain& message, actors::ReplyTo<control::DrainReply> reply);
  void on(const control::Cordon& message, actors::ReplyTo<control::CordonReply> reply);
  void on(const control::RemoveNode& message, actors::ReplyTo<control::LostNode> reply);
  actors::Task<control::RebalanceReply> on(control::Rebalance message);
  actors::Task<control::LedgerReply> on(control::Ledger message);
  bool on(const control::ReportDeath& message);
  control::HealthReply on(const control::Health&);
  actors::Task<control::WhyReply> on(control::Why message);
  void on(const control::States& message, actors::ReplyTo<control::StatesReply> reply);
  void on(const control::ReadState& message, actors::ReplyTo<control::StateReply> reply);
  void on(const control::EraseState& message, actors::ReplyTo<control::StateErased> reply);
  void on(const control::SetState& message, actors::ReplyTo<control::StateSet> reply);
  void on(const control::Recall& message, actors::ReplyTo<control::DeliveryRow> reply);
  void on(const control::ReadStream& message, actors::ReplyTo<control::StreamItems> reply);
  /// The reply has the type of the request inside.
  actors::Task<> on(LimitedRequest request, actors::ReplyTo<void> reply);
  bool on(const HasStreamGrant& message);
  bool on(const DoesKindStart& message);
  void on(const HasNameStarted& message, actors::ReplyTo<bool> reply);
  void on(const control::Work& message, actors::ReplyTo<control::Job> reply);
  void on(const WorkElsewhere& message, actors::ReplyTo<control::Job> reply);
  void on(const PassMessages& message, actors::ReplyTo<bool> reply);
  void on(const HoldMessages& message, actors::ReplyTo<bool> reply);
  void on(const EndActivation& message, actors::ReplyTo<bool> reply);
  actors::Task<control::PoolSteered> on(control::SteerPool message);
  actors::Task<bool> on(AwaitRules message);
  base::Result<Crew> on(const FindCrew& message);
  actors::Task<Stashed> on(const CountStashed& message);
  void on(const CountJobs& message, actors::ReplyTo<JobCount> reply);
  void on(const AskNames& message, actors::ReplyTo<registry::StoreAnswer> reply);
  void on(const MarksChanged& /*unused*/);
  void on(const FenceBatches& message);
  void on(const SyncNames& message, actors::ReplyTo<std::uint64_t> reply);
  void on(const control::Listen& message, actors::ReplyTo<control::ListenReply> reply);
  void on(const control::Publish& message, actors::ReplyTo<control::Published> reply);
  template <class M>
  requires(WatchActor::Protocol::contains<M>)
  void on(const M& message, actors::ReplyTo<typename M::Reply> reply) {
    if (!message.here) {
      check_joined();
    }
    actors::detail::relay(reply, watch_service(), message);
  }
  template <class M>
  requires(WorkActor::Protocol::contains<M> && !std::is_same_v<M, LimitedRequest>)
  void on(const M& message, actors::ReplyTo<typename M::Reply> reply) {
    check_joined();
    if constexpr (std::is_same_v<M, ScanWork>) {
      wake(message.senders);
    }
    actors::detail::relay(reply, work_service(), message);
  }

 private:
  /// How long to wait for the figures of another node.
  static constexpr base::Duration figures_timeout = std::chrono::milliseconds{800};

  [[nodiscard]] control::NameRow own_row() const;
  /// Refuses with unavailable, "not joined yet", unless this node is a member.
  void check_joined() const;
  [[nodiscard]] control::NameRow find_name(const std::string& name) const;
  [[nodiscard]] actors::ActorRef<WatchActor> watch_service() const;
  /// Starts it when it is first needed, and tells it the members and the store.
  [[nodiscard]] actors::ActorRef<WorkActor> work_service();
  void wake(const std::vector<std::string>& names);
  /// The same as explain_one(), with the jobs of a pool. Also for a name that only jobs know.
  actors::Task<control::WhyReply> explain_with_jobs(control::Why message);
  /// Adds the deliveries and reminders of the explained name, if it can have any.
  actors::Task<> add_own_work(control::WhyReply& reply);
  actors::Task<> add_stash(control::WhyReply& reply);
  /// Waits until the actor of a started name runs. Returns why it does not by `end`, or no text.
  actors::Task<std::string> await_start(std::string name, base::TimePoint end);
  /// Answers a Why without its chain.
  actors::Task<control::WhyReply> explain_one(control::Why message);
  /// Asks all nodes how the last actor with this name ended. Empty if none knows.
  actors::Task<std::optional<control::WhyReply>> find_end(std::string name);
  [[nodiscard]] actors::ActorRef<ControlActor> peer(const std::string& node) const;
  /// Adds what explain() does not see: how many workers serve a pool of clients on this node.
  actors::Task<> add_workers(control::WhyReply& reply);
  /// All living members, also this one. They may change while a handler waits for ask_all().
  [[nodiscard]] std::vector<NodeWatch::Peer> peers() const;
  /// Asks all of them. The results are in the same order.
  template <base::Message M>
  [[nodiscard]] auto ask_all(const M& message, base::Duration timeout = figures_timeout) const {
    std::vector<actors::Ask<actors::ReplyOf<M>>> asked;
    for (const NodeWatch::Peer& each : peers()) {
      asked.push_back(actors::ActorRef<actors::Protocol<M>>{each.control}.ask(message, timeout));
    }
    return actors::gather(std::move(asked));
  }
  /// Waits for ask_all(), which was just called. A node without a reply gets an empty one.
  template <class Reply>
  actors::Task<std::vector<Reply>> replies_of(
      actors::Task<std::vector<actors::AskResult<Reply>>> asking,
      std::vector<std::string>& unanswered) const {
    const auto nodes = peers();
    const auto told = co_await std::move(asking);
    std::vector<Reply> replies;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      replies.push_back(told[i].value_or({}));
      // A node that refuses has not joined, or has nothing to tell.
      if (!told[i].ok() && told[i].error().kind != actors::AskError::Kind::refusal) {
        unanswered.push_back(nodes[i].node.name);
      }
    }
    co_return replies;
  }
  /// The other node that holds a name of a pattern, and so knows whether its actor runs. Empty if
  /// this node holds it, nobody does, or the name has a record of its own.
  [[nodiscard]] std::string other_holder(const std::string& name) const;

  NodeCore* core_;
  const std::shared_ptr<WorkDesk> work_desk_ = std::make_shared<WorkDesk>();
  actors::ActorRef<WorkActor> work_service_;
};

}  // namespace troupe::node

// Its dispatch is compiled once, beside its handlers.
extern template const troupe::actors::ActorType& troupe::actors::actor_type<troupe::node::ControlActor>();
