#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/patterns/topic.hpp"
#include "actors/patterns/watchdog.hpp"
#include "base/mutex.hpp"
#include "jobs/batch/batch_fences.hpp"
#include "node/config/config.hpp"
#include "node/control/conditions.hpp"
#include "node/control/lost_nodes.hpp"
#include "node/control/overload.hpp"
#include "node/hosting.hpp"
#include "node/hosting/crews.hpp"
#include "node/hosting/enum_registry.hpp"
#include "node/hosting/kinds.hpp"
#include "node/loop/cluster_loop.hpp"
#include "node/monitoring/busy_sampler.hpp"
#include "node/monitoring/event_watch.hpp"
#include "node/monitoring/job_watch.hpp"
#include "node/monitoring/metrics.hpp"
#include "node/names/death_registry.hpp"
#include "node/names/join_report.hpp"
#include "node/names/names_access.hpp"
#include "node/names/steadiness.hpp"
#include "node/node.hpp"
#include "node/node_drain.hpp"
#include "node/routing/name_directory.hpp"
#include "node/routing/router.hpp"
#include "protocol/witness_protocol.hpp"
#include "registry/cluster.hpp"
#include "transport/transport.hpp"

namespace troupe::node {

class ScheduleSweep;
class ScheduleWatch;
class MarkRepair;
class StrandedBatches;

class ControlActor;
class NodeWatch;

/// What programs learn about a member.
[[nodiscard]] actors::Member public_member(const registry::Member& member);

/// The inside of a Node. Joins actors, transport and registry, and carries out the decisions of the
/// registry.
///
/// Functions below "Cluster thread" run on the thread that calls step(). All others are
/// thread-safe. Ends in this order: transport, actors, sinks.
class NodeCore final : public RouterListener {
 public:
  using Left = NodeDrain::Left;

  NodeCore(Config config, NodeParts parts);
  ~NodeCore() override;

  base::Result<void> start();
  /// Does the work of the cluster thread. Returns the time of the next step.
  base::TimePoint step();
  /// Leaves the cluster. Calls `done` on the cluster thread, at the latest after the drain timeout.
  void leave(Left done);
  /// The result of leave(). Empty if the node has not left.
  [[nodiscard]] std::optional<control::DrainReply> departure() const { return drain_.departure(); }
  /// See Node::when_left().
  void when_left(std::function<void()> wake) { drain_.when_left(std::move(wake)); }
  /// Ends all waits for the cluster and for names, then all actors. Call it after leave(), or alone
  /// to end without leaving.
  void stop_actors(std::function<void()> done);
  void stop_transport();

  [[nodiscard]] ClusterLoop& loop() { return loop_; }
  [[nodiscard]] actors::ActorSystem& system() { return system_; }
  [[nodiscard]] Kinds& kinds() { return kinds_; }
  [[nodiscard]] NameDirectory& names() { return names_; }
  [[nodiscard]] Router& router() { return router_; }
  [[nodiscard]] Hosting& hosting() { return hosting_; }
  [[nodiscard]] actors::Topics& topics() { return topics_; }
  [[nodiscard]] const Config& config() const { return config_; }
  [[nodiscard]] std::string address() const { return transport_.address(); }
  [[nodiscard]] Conditions conditions() const;
  [[nodiscard]] control::HealthReply health() const { return conditions().health(); }
  /// Whether the node has joined, knows the names and does not leave.
  [[nodiscard]] bool is_member() const;
  /// Why the node has ended before it was ready: the store does not admit its program.
  [[nodiscard]] std::optional<base::Error> refusal() const;
  /// Waits until the node is ready. Returns false after `timeout`, or after a refusal().
  bool wait_ready(base::Duration timeout);
  /// Waits until the cluster has this many nodes. Returns false after `timeout`.
  bool wait_for_nodes(std::size_t count, base::Duration timeout);
  [[nodiscard]] MetricsSnapshot metrics_snapshot() const;
  /// Of the store of actors with TROUPE_STATE.
  [[nodiscard]] base::StateStore::Health store_health() const;
  [[nodiscard]] const base::Clock& clock() const { return clock_; }
  [[nodiscard]] control::LedgerRow ledger() const;
  [[nodiscard]] control::MemberRow own_row() const;
  /// The last published view, sorted by name.
  [[nodiscard]] std::vector<registry::Member> members() const;
  /// Called if the node has to end, after a drain from outside. Set it before the first step().
  void set_end_request(std::function<void(const std::string& reason)> end) {
    end_request_ = std::move(end);
  }
  void request_end(const std::string& reason) { end_request_(reason); }
  /// Names an actor that the leader of every cluster starts, and its kind. So it need not be handed
  /// over. Call it once, before start().
  void keep(const std::string& name);
  /// The watchdog that finds handlers which keep workers. Set it before the first step(). It
  /// outlives the last one.
  void set_watchdog(const actors::Watchdog* watchdog) { watchdog_ = watchdog; }
  /// Set it before the first step().
  void set_workers(WorkerGauge workers) { workers_ = std::move(workers); }
  /// Called on the cluster thread, at least each second, with cluster, life and members. Set it before
  /// the first step().
  void set_witness(std::function<void(control::WitnessNote)> tell) { tell_witness_ = std::move(tell); }
  /// See NodeKeys::ignored(). Set it before the first step().
  void set_ignored_keys(std::function<std::string()> text) { ignored_keys_ = std::move(text); }
  /// See control::MemberRow. Set it before the first step().
  void set_build(std::string build) { build_ = std::move(build); }
  /// The current addresses of the seeds.
  void set_seeds(std::vector<std::string> seeds);
  /// Replaces the store of NodeParts. Call it before start(). The node remembers it in `data`.
  void use_store(registry::StoreId own, registry::StoreTie tie, std::string data);
  /// The identity of this node's database, or why it is not known yet.
  void set_store(base::Result<registry::StoreId> store);

  // Cluster thread.
  [[nodiscard]] const registry::Cluster& cluster() const { return *cluster_; }
  [[nodiscard]] ClusterTasks& tasks() { return tasks_; }
  [[nodiscard]] NodeWatch& watch() { return *watch_; }
  [[nodiscard]] Crews& crews() { return crews_; }
  [[nodiscard]] NamesAccess& names_access() { return names_access_; }
  [[nodiscard]] DeathRegistry& deaths() { return deaths_; }
  /// Up to date with the settings.
  [[nodiscard]] LostNodes& lost_nodes();
  [[nodiscard]] EnumRegistry& enums() { return enums_; }
  void take_report(const control::ReportDeath& report);
  /// Whether this node gets no new names.
  void cordon(bool is_cordoned) { apply(cluster_->cordon(is_cordoned, clock_.now())); }
  /// These two tell the cluster of the steps of a drain.
  void announce_leaving() { apply(cluster_->leave(clock_.now())); }
  void depart() { apply(cluster_->depart(clock_.now())); }
  void tell_witness();
  /// The store of actors with TROUPE_STATE, which is opened now if it was not yet. Null if this
  /// node has none.
  [[nodiscard]] base::Result<base::StateStore*> states();
  /// That store, for other threads. Empty unless states() has opened it.
  [[nodiscard]] std::weak_ptr<base::StateStore> open_states() const;
  /// Thread-safe.
  [[nodiscard]] const std::shared_ptr<BatchFences>& batch_fences() const { return batch_fences_; }
  /// Whether this node is a member of a cluster.
  [[nodiscard]] bool has_joined() const { return has_joined_; }
  /// Whether it needs no seed, and only waits for its first look at the store.
  [[nodiscard]] bool is_forming() const;
  /// Whether this node has joined and knows the names of the cluster.
  [[nodiscard]] bool knows_names() const { return knows_names_; }
  /// The name that an actor of this node holds in the cluster, or empty.
  [[nodiscard]] std::string name_of(base::ActorId actor) const;
  [[nodiscard]] const actors::Watchdog* watchdog() const { return watchdog_; }
  /// Brings conditions() up to date with what only this thread sees, and logs their changes.
  void note_conditions();
  [[nodiscard]] std::uint64_t view_version() const { return view_version_; }
  [[nodiscard]] actors::AnyRef control_of(const base::NodeId& node);

 private:
  [[nodiscard]] const base::NodeId& id() const { return system_.node(); }

  // RouterListener: hand over to the cluster thread
  std::optional<base::Error> check_node(const transport::PeerInfo& node, bool is_dialled) override;
  void on_link_up(const base::NodeId& peer, const std::string& address) override;
  void on_link_lost(const base::NodeId& peer, bool refused) override;
  void on_link_down(const base::NodeId& peer) override;
  void on_cluster_message(const base::NodeId& from, base::Bytes body) override;
  void on_unreachable(const std::string& address, const base::Error& error) override;
  void on_reached(const std::string& address) override;
  void on_own_address(const std::string& address) override;
  void on_stale(const transport::StaleRefusal& refusal) override;

  // Cluster thread: carrying out
  void take_seeds(std::vector<std::string> seeds);
  void apply(registry::Effects effects);
  void look_at_store(registry::StoreRequest look);
  [[nodiscard]] bool is_admitted_by(const registry::StoreAnswer& answer);
  void on_store(const registry::StoreAnswer& answer);
  void on_ready(const registry::Ready& ready);
  void host_only_what_can_start();
  [[nodiscard]] std::vector<actors::AnyRef> other_controls();
  [[nodiscard]] registry::Self self() const;
  [[nodiscard]] Hosting::Parts parts_of_hosting();
  [[nodiscard]] std::unique_ptr<NodeWatch> make_watch();
  [[nodiscard]] std::shared_ptr<ScheduleWatch> make_schedule_watch();
  /// Calls `take` on the cluster thread.
  void list_states(base::StateStore::PageQuery query,
                   base::StateStore::Callback<base::StateStore::Page> take);
  /// What looks after the stored schedules and batches.
  void make_chores();
  void follow_marks();
  /// Adds an event such as "n2 is down".
  void note_member(const registry::Member& member, const char* news, std::string why = {});
  void carry_out(const registry::Event& event);
  void on_member_down(const registry::MemberDown& down);
  void on_member_left(const registry::MemberLeft& left);
  void cut_departed(const base::NodeId& peer);
  void become_ready();
  void note_refused_store();
  void stay_outside(std::string why);
  [[nodiscard]] JoinReport::View join_view() const;
  [[nodiscard]] std::string why_not_ready() const;
  void note_why_not_ready();
  void publish_view();
  /// To this node's own topic "system/nodes".
  template <base::Message M>
  void publish(M event) {
    (void)topics_.publish(actors::nodes_topic,
                          actors::Envelope::of(actors::BlockKind::message, actors::message_type<M>,
                                               std::move(event)));
  }
  void cut(const base::NodeId& peer, const std::string& reason);
  void sample_rate();
  /// The workers of this node, and the worker slots of the external ones whose names it holds. What
  /// a name or a crew does not tell in time is left out.
  [[nodiscard]] actors::Task<WorkerCounts> count_pool_workers();
  /// A function that keeps actors::PoolNames up to date while it lives.
  [[nodiscard]] std::function<void()> make_pool_namer();
  [[nodiscard]] OwnLoad own_load() const;
  [[nodiscard]] CapacityFigures note_capacity();
  /// Why the named actors of this node pause, as a sentence. Empty if they do not.
  [[nodiscard]] std::string pause() const;
  /// The texts of the conditions `store_distant` and `unsteady`. Empty if the node lacks them.
  [[nodiscard]] std::string store_distance() const;
  [[nodiscard]] std::string unsteadiness() const;

  // Cluster thread: a new incarnation, in rejoining.cpp
  void follow_address();
  void on_self_down(const registry::SelfDown& down);
  void join_again_when_stopped();
  void join_again();

  Config config_;
  const NodeParts parts_;
  const base::Clock& clock_ = parts_.clock;
  transport::Transport& transport_ = parts_.transport;
  ClusterLoop loop_;
  Kinds kinds_;
  actors::ActorSystem system_;
  const actors::RunTracker& runs_ = system_.core().runs();
  NameDirectory names_;
  Router router_;
  ClusterTasks tasks_{loop_, system_};
  Crews crews_;
  Hosting hosting_;
  NodeDrain drain_{*this};
  actors::Topics topics_;
  registry::ClusterOptions cluster_options_ = parts_.cluster;
  std::set<std::string> own_addresses_;  ///< seeds that turned out to be this node
  /// For a cluster that this node forms.
  registry::StoreId own_store_ = parts_.own_store;
  std::string store_memory_ = config_.data;  ///< the folder that remembers the store
  std::string store_refusal_;  ///< not empty: why its store keeps this node from joining
  bool has_met_other_store_ = false;  ///< that is the cause of store_refusal_
  std::string last_end_;              ///< why the last life has ended
  JoinReport joins_{clock_};
  Steadiness steadiness_;
  LostNodes lost_nodes_;
  NamesAccess names_access_;
  DeathRegistry deaths_{system_.core().suspects(),
                        [this] { apply(cluster_->refresh_all(clock_.now())); }};
  EnumRegistry enums_{config_.forget_enums, [this](registry::Settings change) {
                        hosting_.claims().set(std::move(change));
                      }};
  /// Created in start(), when the address is known.
  std::optional<registry::Cluster> cluster_;
  base::TimePoint started_at_;

  // Cluster thread.
  WorkerGauge workers_;
  EventWatch event_watch_;
  registry::LostCommits lost_commits_;
  std::unique_ptr<NodeWatch> watch_;
  std::unique_ptr<ScheduleSweep> schedule_sweep_;  ///< null before start()
  /// The HTTP thread reads it too.
  const std::shared_ptr<ScheduleWatch> schedule_watch_ = make_schedule_watch();
  std::unique_ptr<StrandedBatches> stranded_batches_;  ///< the same
  std::unique_ptr<MarkRepair> mark_repair_;  ///< the same
  Overload overload_;
  std::function<void(control::WitnessNote)> tell_witness_;
  std::function<std::string()> ignored_keys_;
  std::deque<registry::Effects> effects_;
  bool applying_ = false;
  base::Duration told_lease_ = config_.lease;  ///< the last that the log has named
  bool has_joined_ = false;
  bool knows_names_ = false;
  /// Set while this node, which was declared down, stops its named actors.
  std::optional<registry::SelfDown> self_down_;
  /// Nodes that have left and whose links are open for their last answers.
  std::set<base::NodeId> departed_;
  std::uint64_t delivered_before_ = 0;
  std::uint64_t view_version_ = 0;
  bool ending_ = false;
  bool is_refused_ = false;
  std::function<void(const std::string&)> end_request_ = [](const std::string& /*reason*/) {};
  std::string kept_;  ///< see keep(); empty once the node has been ready
  std::string build_;
  const actors::Watchdog* watchdog_ = nullptr;

  mutable base::Mutex mutex_;
  std::vector<registry::Member> members_ TROUPE_GUARDED_BY(mutex_);
  bool ready_ TROUPE_GUARDED_BY(mutex_) = false;
  std::optional<base::Error> refusal_ TROUPE_GUARDED_BY(mutex_);
  std::condition_variable_any changed_;  ///< members_, ready_ or refusal_
  std::string not_ready_because_ TROUPE_GUARDED_BY(mutex_) = "not joined yet";
  std::uint32_t names_held_ TROUPE_GUARDED_BY(mutex_) = 0;
  Symptoms symptoms_ TROUPE_GUARDED_BY(mutex_);  ///< of the last note_conditions()
  CapacityFigures capacity_ TROUPE_GUARDED_BY(mutex_);  ///< of the same
  Conditions logged_ TROUPE_GUARDED_BY(mutex_);
  const std::shared_ptr<BatchFences> batch_fences_ = std::make_shared<BatchFences>();
  std::shared_ptr<base::StateStore> states_ TROUPE_GUARDED_BY(mutex_);
  std::atomic<std::int64_t> messages_per_second_{0};
  std::atomic<std::uint64_t> store_losses_{0};
};

}  // namespace troupe::node
