#include "node/node_core.hpp"

#include <algorithm>
#include <cstring>
#include <tuple>
#include <utility>

#include "actors/message/peer_types.hpp"
#include "actors/message/readable_types.hpp"
#include "actors/patterns/topic_relay.hpp"
#include "actors/system/absent_receivers.hpp"
#include "actors/system/observer.hpp"
#include "actors/system/runtime_requests.hpp"
#include "base/log.hpp"
#include "base/text/time_text.hpp"
#include "base/version.hpp"
#include "jobs/batch/batch_actor.hpp"
#include "jobs/batch/batch_phase.hpp"
#include "jobs/batch/mark_repair.hpp"
#include "jobs/batch/stranded_batches.hpp"
#include "jobs/external/job_queue.hpp"
#include "jobs/history/history_actor.hpp"
#include "jobs/schedule/schedule_actor.hpp"
#include "jobs/schedule/schedule_sweep.hpp"
#include "jobs/schedule/schedule_watch.hpp"
#include "node/control/control_actor.hpp"
#include "node/hosting/run_after.hpp"
#include "node/names/death_note.hpp"
#include "node/names/store_identity.hpp"

namespace troupe::node {

using base::Errc;
using base::Error;
using base::LogLevel;

namespace {

constexpr const char* unopened_store = "its store cannot be opened: ";
/// How long a node that has left may take to send its last answers.
constexpr base::Duration goodbye_wait_max = std::chrono::seconds{2};
/// Its last records may arrive after one of its connections has ended.
constexpr base::Duration last_words_wait = std::chrono::milliseconds{100};
/// Then timers, heartbeats and the lease get their turn, however many actors start or end.
constexpr base::Duration loop_time_max = std::chrono::milliseconds{2};
constexpr base::Duration rate_interval = std::chrono::seconds{1};

constexpr std::uint32_t linger_ms = 1000;
constexpr std::size_t witness_members_max = 3;

/// More would not fit into a hello. The other types travel as maps by field name.
constexpr std::size_t types_max = 16'384;

/// A condition variable adds its timeout to the clock, and returns at once if that overflows.
constexpr base::Duration thread_wait_max = std::chrono::years{100};

std::vector<std::uint64_t> types_for_hello(const std::vector<std::uint64_t>& given) {
  std::vector<std::uint64_t> types = given.empty() ? actors::readable_types() : given;
  types.insert(types.begin(), transport::exact_values_type);
  types.resize(std::min(types.size(), types_max));
  return types;
}

/// A hello of 0.6.0 tells no release. But only from then on does each node read a LimitedRequest.
/// One without any types says nothing, and the registry judges that node by its labels.
bool is_before_0_6(const transport::PeerInfo& node) {
  const auto is_of_0_6 = [](std::uint64_t type) {
    return type >> 32U == base::fnv1a("LimitedRequest");
  };
  return !node.labels.contains(transport::hello_release_label) && !node.types.empty() &&
         std::ranges::none_of(node.types, is_of_0_6);
}

/// The one member that does the chores for all batches.
std::optional<base::NodeId> leader_of_batches(std::vector<registry::Member> members) {
  std::erase_if(members, [](const registry::Member& member) {
    return !registry::does_host(member, control::batch_pattern);
  });
  return registry::leader_of(members);
}

}  // namespace

actors::Member public_member(const registry::Member& member) {
  actors::Member shown{member.id.name, std::string{registry::to_string(member.state)}, member.labels};
  std::erase_if(shown.labels, [](const auto& label) { return label.first.starts_with("troupe/"); });
  return shown;
}

NodeCore::NodeCore(Config config, NodeParts parts)
    : config_(std::move(config)),
      parts_(std::move(parts)),
      system_({{config_.name, parts_.incarnation}, parts_.seed, parts_.own_threads}, clock_,
              parts_.scheduler),
      names_(system_.core()),
      router_(system_.core(), names_, *this),
      crews_(system_, kinds_),
      hosting_(parts_of_hosting()),
      topics_(system_,
              [this](const std::string& topic) { return names_.ref(topic_prefix + topic); }),
      names_access_({loop_, parts_.open_names, [this] { return other_controls(); },
                     [this](const registry::StoreAnswer& answer) { on_store(answer); }}),
      started_at_(clock_.now()),
      watch_(make_watch()) {
  cluster_options_.discovers_by_store = config_.discovers_by_store;
  if (config_.lease != registry::lease_default) {
    cluster_options_.names = cluster_options_.names.with_lease(config_.lease);
    told_lease_ = registry::lease_default;
  }
  system_.set_resolver(&router_);
  system_.core().observer().spans().set_ratio(config_.trace_ratio);
  // The first actor after the root, so that its number is control_actor_id.
  const auto control =
      system_.spawn<ControlActor>({.name = control::actor_name, .scheduler = &loop_}, this);
  TROUPE_CHECK(control.value().id() == control_actor_id, "the control service has its number");
  names_.bind(control::actor_name, control.value());
  // Relays announce themselves to the next actor of a topic, not to the next object of one.
  kinds_
      .host<actors::TopicActor>(topic_pattern, {.restart = {.restart = actors::Restart::temporary}})
      .value();
  kinds_.host<JobQueue>(client_pool_kind, {}).value();
}

NodeCore::~NodeCore() {
  // Destroy rights to reply before the sinks that they write to.
  loop_.clear();
  system_.abandon();
  loop_.clear();
  // Its thread calls back into actors.
  std::shared_ptr<base::StateStore> states;
  {
    base::MutexLock lock{mutex_};
    states.swap(states_);
  }
}

Hosting::Parts NodeCore::parts_of_hosting() {
  const LoadBalancer::Gauges gauges{
      [this] { return own_load(); },
      [this] {
        const std::uint32_t overloaded = own_load().overloaded_seconds;
        return watch_->sampler().kept_workers(overloaded > 0 ? overloaded : BusySampler::seconds_kept);
      }};
  return {loop_,
          system_,
          kinds_,
          names_,
          router_,
          crews_,
          {[this]() -> registry::Cluster& { return *cluster_; },
           [this](registry::Effects effects) { apply(std::move(effects)); },
           [this](auto done) { names_access_.when_synced(std::move(done)); }},
          [this] { return states(); },
          [this] { loop_.post([this] { join_again_when_stopped(); }); },
          parts_.memory,
          config_.rebalance_by_load ? gauges : LoadBalancer::Gauges{},
          may_delete_batch};
}

std::unique_ptr<NodeWatch> NodeCore::make_watch() {
  const auto peers = [this] {
    std::vector<NodeWatch::Peer> all;
    for (const registry::Member& member : cluster_->members()) {
      if (registry::is_live(member)) {
        all.push_back({member.id, control_of(member.id)});
      }
    }
    return all;
  };
  const auto counter = [this]() -> std::optional<NodeWatch::Peer> {
    const std::optional<base::NodeId> node = leader_of_batches(cluster_->members());
    return node ? std::optional{NodeWatch::Peer{*node, control_of(*node)}} : std::nullopt;
  };
  return std::make_unique<NodeWatch>(
      NodeWatch::Parts{system_, loop_, topics_, workers_, [this] { return store_health().commits; },
                       peers, [this] { return open_states().lock(); }, counter,
                       [this] { return count_pool_workers(); }, make_pool_namer()});
}

void NodeCore::list_states(base::StateStore::PageQuery query,
                           base::StateStore::Callback<base::StateStore::Page> take) {
  if (const auto store = open_states().lock()) {
    store->list_page(std::move(query), loop_.posting(std::move(take)));
  } else {
    take(base::Error{base::Errc::unavailable, "the store is not open"});
  }
}

std::shared_ptr<ScheduleWatch> NodeCore::make_schedule_watch() {
  return std::make_shared<ScheduleWatch>(clock_, [this](base::StateStore::PageQuery query) {
    list_states(std::move(query), [this](const auto& page) { schedule_watch_->take(page); });
  });
}

void NodeCore::make_chores() {
  const auto list = [this](base::StateStore::PageQuery query) {
    list_states(std::move(query), [this](const auto& page) { schedule_sweep_->take(page); });
  };
  const auto wake = [this](const std::string& name) {
    (void)actors::ActorRef<ScheduleActor>{names_.ref(name)}.tell(LookAtSchedule{});
  };
  schedule_sweep_ = std::make_unique<ScheduleSweep>(clock_, ScheduleSweep::Host{list, wake});

  const auto store = [this] { return open_states().lock(); };
  const auto post = [this](std::function<void()> function) { loop_.post(std::move(function)); };
  const auto leads = [this] { return leader_of_batches(cluster_->members()) == id(); };
  const auto setter_of = [this](const std::string& setting) {
    return [this, setting](base::Bytes value) {
      hosting_.claims().set({{setting, std::move(value)}});
    };
  };
  const auto find = [this](const std::string& name) { return names_.ref(name); };
  stranded_batches_ = std::make_unique<StrandedBatches>(
      clock_, StrandedBatches::Host{store, find, post, leads, setter_of(StrandedBatches::setting)});
  // Each sender answers an inquiry after a save, whatever its protocol is.
  const auto refresh = [this](const std::string& name, std::function<void(bool)> done) {
    actors::send_request(names_.ref(name),
                         actors::request_of(actors::RunStep{actors::RunStep::Verb::inquire}),
                         std::chrono::seconds{10},
                         [done = std::move(done)](actors::Envelope&& reply) {
                           done(reply->kind == actors::BlockKind::reply);
                         });
  };
  mark_repair_ = std::make_unique<MarkRepair>(
      clock_, MarkRepair::Host{store, refresh, post, leads, setter_of(MarkRepair::setting)});
}

void NodeCore::follow_marks() {
  MarkRepair::View view{.revision = cluster_->revision(), .unmarked_at = cluster_->unmarked_at()};
  registry::Settings settings;
  if (view.unmarked_at != 0) {
    settings = registry::settings_in(cluster_->find(registry::settings_record));
  }
  view.progress = settings[MarkRepair::setting];
  system_.core().observer().work().set_marks_partial(MarkRepair::is_needed(view));
  mark_repair_->tick(view);
  stranded_batches_->tick(view.unmarked_at, settings[StrandedBatches::setting]);
}

void NodeCore::note_member(const registry::Member& member, const char* news, std::string why) {
  system_.core().observer().events().add(
      {.what = "node", .reason = member.id.name + " " + news, .text = std::move(why)});
}

base::Result<void> NodeCore::start() {
  // Queued before the transport can queue its news, because the cluster counts its waits from its
  // start. The loop runs only after this function, and finds no cluster if that has failed.
  loop_.post_first([this] {
    if (cluster_) {
      apply(cluster_->start(clock_.now()));
      sample_rate();
    }
  });
  std::vector<std::uint64_t> types = types_for_hello(parts_.types);
  system_.core().peer_types().set_own(types);
  std::map<std::string, std::string> labels = config_.labels;
  labels[transport::hello_release_label] = base::version;
  auto started = transport_.start(
      {config_.cluster, id(), config_.advertise, std::move(types), std::move(labels)}, router_);
  if (!started.ok()) {
    return started;
  }
  (void)kinds_.host<BatchActor>(control::batch_pattern, {}, batch_fences_,
                                std::make_shared<BatchTurns>());
  (void)kinds_.host<HistoryActor>(actors::history_pattern, {});
  (void)kinds_.host<ScheduleActor>(control::schedule_pattern, {});
  make_chores();
  system_.core().set_keeps_history();
  kinds_.note_announced();
  enums_.begin(kinds_);
  cluster_.emplace(self(), cluster_options_, base::Random{system_.core().seed() ^ 0x5EED});
  return {};
}

registry::Self NodeCore::self() const {
  std::vector<std::string> hosts{topic_pattern, client_pool_kind};
  // A client waits for a service that a node has ever offered. So a node that takes the store of its
  // cluster offers batches and schedules only once it has opened that store.
  if (!parts_.keeps_store || !config_.store.empty() ||
      cluster_options_.store_tie == registry::StoreTie::bound) {
    for (const auto& kind : kinds_.stored_of_system()) {
      hosts.push_back(kind->name);
    }
  }
  std::map<std::string, int> state_versions;
  for (const auto& kind : kinds_.all()) {
    hosts.push_back(kind->name);
    if (kind->type != nullptr && kind->type->state != nullptr) {
      state_versions[kind->name] = kind->type->state->version;
    }
  }
  std::map<std::string, std::string> labels = config_.labels;
  labels[registry::weight_label] = std::to_string(config_.weight);
  labels[registry::release_label] = registry::release_value(state_versions);
  return {id(), transport_.address(), std::move(labels), std::move(hosts), own_store_};
}

base::TimePoint NodeCore::step() {
  const base::TimePoint now = clock_.now();
  const bool more = loop_.run([&] { return clock_.now() - now > loop_time_max; });
  system_.timers().run_due(now);
  const bool ticks = cluster_ && !drain_.has_left() && !ending_;
  if (ticks && cluster_->next_tick() <= now) {
    apply(cluster_->tick(now));
  }
  if (more) {
    return now;
  }
  const base::TimePoint tick = ticks ? cluster_->next_tick() : base::time_never;
  return std::min(tick, system_.timers().next_due());
}

base::Result<base::StateStore*> NodeCore::states() {
  {
    base::MutexLock lock{mutex_};
    if (states_ || !parts_.open_states) {
      return states_.get();
    }
  }
  auto opened = parts_.open_states(names_access_.store());
  if (!opened.ok()) {
    return opened.error();
  }
  base::MutexLock lock{mutex_};
  states_ = std::move(opened).value();
  return states_.get();
}

std::weak_ptr<base::StateStore> NodeCore::open_states() const {
  const base::MutexLock lock{mutex_};
  return states_;
}

void NodeCore::set_seeds(std::vector<std::string> seeds) {
  loop_.post([this, seeds = std::move(seeds)] { take_seeds(seeds); });
}

void NodeCore::use_store(registry::StoreId own, registry::StoreTie tie, std::string data) {
  own_store_ = std::move(own);
  cluster_options_.store_tie = tie;
  store_memory_ = std::move(data);
}

void NodeCore::set_store(base::Result<registry::StoreId> store) {
  loop_.post([this, store = std::move(store)] {
    if (!store) {
      stay_outside(unopened_store + store.error().context);
      return;
    }
    stay_outside({});
    own_store_ = store.value();
    cluster_options_.store_tie = registry::StoreTie::bound;
    apply(cluster_->set_store(own_store_, clock_.now()));
  });
}

void NodeCore::note_refused_store() {
  if (cluster_options_.store_tie == registry::StoreTie::own_copy) {
    return;
  }
  const std::optional<registry::StoreId> other = cluster_->refused_store();
  const std::optional<base::NodeId> copy_user = cluster_->user_of_other_copy();
  if (std::exchange(has_met_other_store_, other || copy_user) && !other && !copy_user) {
    stay_outside({});
  }
  if (copy_user) {
    stay_outside("it uses another copy of the store than " + copy_user->name + ": " +
                 store_text(own_store_) +
                 ". Let --store lead all nodes to one copy, or remove that node from --seeds");
  } else if (other) {
    stay_outside("the cluster uses " + store_text(*other) + ", but this node " +
                 store_text(own_store_) +
                 ". Stop the nodes with the wrong store, and give all the same --store; a folder "
                 "serves only one machine, and several need PostgreSQL" +
                 how_to_change_store(store_memory_));
  } else if (!has_joined_ && !self_down_ && own_store_ != registry::StoreId{} &&
             cluster_options_.store_tie == registry::StoreTie::joins_only) {
    stay_outside("it waits for a node that can open " + store_text(own_store_) +
                 how_to_change_store(store_memory_));
  }
}

void NodeCore::stay_outside(std::string why) {
  if (why == store_refusal_) {
    return;
  }
  store_refusal_ = std::move(why);
  if (!store_refusal_.empty()) {
    base::log(LogLevel::warn, "node", "not joined yet; {}", store_refusal_);
  }
  note_why_not_ready();
}

bool NodeCore::is_forming() const {
  return cluster_->hindrance() == registry::Hindrance::unread_store &&
         std::ranges::all_of(cluster_options_.seeds,
                             [this](const std::string& seed) { return seed == address(); });
}

void NodeCore::take_seeds(std::vector<std::string> seeds) {
  for (std::string& seed : seeds) {
    if (own_addresses_.contains(seed)) {
      seed = cluster_->self().address;
    }
  }
  cluster_options_.seeds = seeds;
  apply(cluster_->set_seeds(std::move(seeds), clock_.now()));
}

void NodeCore::leave(Left done) {
  loop_.post([this, done = std::move(done)] { drain_.begin(done); });
}

void NodeCore::stop_actors(std::function<void()> done) {
  loop_.post([this, done = std::move(done)] {
    ending_ = true;
    drain_.on_node_ending();
    (void)names_.close();
    hosting_.close();
    system_.stop_all(done);
  });
}

void NodeCore::stop_transport() {
  transport_.stop(linger_ms);
}

void NodeCore::keep(const std::string& name) {
  drain_.spare(name);
  kept_ = name;
}

// Events of the transport. They go first, so that no work of actors delays a ping.

/// It gets no link, because it would join on the first message of the registry, and take names.
std::optional<Error> NodeCore::check_node(const transport::PeerInfo& node, bool is_dialled) {
  if (!is_before_0_6(node)) {
    return std::nullopt;
  }
  loop_.post_first([this, name = node.id.name, is_dialled] {
    apply(cluster_->on_old_node(name, is_dialled, clock_.now()));
    note_why_not_ready();
  });
  return Error{Errc::version_mismatch, old_nodes_text({node.id.name})};
}

void NodeCore::on_link_up(const base::NodeId& peer, const std::string& address) {
  loop_.post_first([=, this] {
    apply(cluster_->on_link_up(peer, address, clock_.now()));
    // Its records have not changed, so nothing else would ever mend the way to its names.
    if (router_.has_returned(peer)) {
      hosting_.on_returned(peer);
    }
  });
}

void NodeCore::on_link_lost(const base::NodeId& peer, bool refused) {
  loop_.post_first([=, this] {
    if (departed_.contains(peer)) {
      (void)system_.timers().add(clock_.now() + last_words_wait,
                                 [this, peer] { cut_departed(peer); });
    }
    apply(cluster_->on_link_lost(peer, refused, clock_.now()));
  });
}

void NodeCore::on_link_down(const base::NodeId& peer) {
  loop_.post_first([=, this] { apply(cluster_->on_link_down(peer, clock_.now())); });
}

void NodeCore::on_cluster_message(const base::NodeId& from, base::Bytes body) {
  loop_.post_first([this, from, body = std::move(body)] {
    apply(cluster_->on_message(from, body, clock_.now()));
  });
}

void NodeCore::on_unreachable(const std::string& address, const Error& error) {
  loop_.post_first([=, this] {
    if (error.code == Errc::stale_incarnation) {
      return;  // on_stale() follows
    }
    // A cluster of another name is none of this node's concern.
    const bool refuses = error.code == Errc::already_exists || error.code == Errc::refused ||
                         error.code == Errc::version_mismatch;
    apply(cluster_->on_refusal(address, refuses, clock_.now()));
    base::log(LogLevel::warn, "node", "{} cannot be reached, trying again: {}", address,
              error.text());
    joins_.note_failure(address, error);
    note_why_not_ready();
  });
}

void NodeCore::on_reached(const std::string& address) {
  loop_.post_first([=, this] { joins_.note_success(address); });
}

/// A seed may name this node by its host's name. The registry knows it by its address only.
void NodeCore::on_own_address(const std::string& address) {
  loop_.post_first([=, this] {
    own_addresses_.insert(address);
    joins_.note_success(address);
    take_seeds(cluster_options_.seeds);
  });
}

void NodeCore::on_stale(const transport::StaleRefusal& refusal) {
  loop_.post_first(
      [=, this] { apply(cluster_->on_stale(refusal.address, refusal.incarnation, clock_.now())); });
}

// Effects of the registry.

void NodeCore::apply(registry::Effects effects) {
  effects_.push_back(std::move(effects));
  if (std::exchange(applying_, true)) {
    return;  // an outer call continues with the rest
  }
  while (!effects_.empty()) {
    // No named actor may store a number before the store knows its meaning.
    if (enums_.is_recorded()) {
      system_.core().lease().renew(cluster_->acts_until());
    }
    registry::Effects next = std::move(effects_.front());
    effects_.pop_front();
    if (is_refused_) {
      next.store.reset();  // it only tells the members that it has left
      next.events.clear();
    }
    if (next.have_members_changed && has_joined_) {
      // Nodes that are still joining count too.
      system_.core().set_release(registry::release_of(cluster_->members()));
    }
    for (const registry::Send& send : next.sends) {
      if (const std::shared_ptr<RemoteSink> sink = router_.find(send.to)) {
        (void)sink->send_cluster(send.body);  // the registry repeats important messages
      }
    }
    for (const std::string& address : next.connects) {
      joins_.note_dial(address);
      transport_.connect(address);
    }
    for (const registry::Event& event : next.events) {
      carry_out(event);
    }
    if (next.store && next.store->is_look()) {
      look_at_store(std::move(*next.store));
    } else if (next.store) {
      deaths_.add_to(id(), *next.store);
      names_access_.ask(*next.store);
    }
  }
  applying_ = false;
  note_refused_store();
  if (has_joined_ && !knows_names_ && cluster_->has_table() && enums_.is_recorded()) {
    become_ready();
  }
}

/// A refused node leaves at once. It has run no named actor, so it has nothing to hand over.
bool NodeCore::is_admitted_by(const registry::StoreAnswer& answer) {
  if (is_refused_ || answer.life != id()) {
    return !is_refused_;  // the registry ignores a late answer to an earlier life
  }
  const base::Result<void> admitted = enums_.on_answer(answer);
  if (admitted.ok()) {
    return true;
  }
  is_refused_ = true;
  base::log(LogLevel::error, "node", "cannot start: {}", admitted.error().context);
  {
    base::MutexLock lock{mutex_};
    refusal_ = admitted.error();
    changed_.notify_all();
  }
  drain_.begin([this](const control::DrainReply&) { request_end("it cannot start"); });
  drain_.finish();
  return false;
}

void NodeCore::on_store(const registry::StoreAnswer& answer) {
  if (!is_admitted_by(answer)) {
    return;
  }
  deaths_.on_answer(answer);
  // Before the actors of this life start.
  if (answer.life == id()) {
    system_.core().lease().set_boot(answer.boot);
  }
  if (answer.lost && answer.lost->before != lost_commits_.before) {
    lost_commits_ = *answer.lost;
    store_losses_ = std::max(store_losses_ + 1, lost_commits_.losses);
  }
  apply(cluster_->on_store(answer, clock_.now()));
}

void NodeCore::look_at_store(registry::StoreRequest look) {
  if (look.reports_waiting()) {
    look.presence.callbacks = transport_.callbacks();
  }
  names_access_.look(own_store_, id(), std::move(look), [this](const registry::StoreAnswer& answer) {
    if (!ending_ && is_admitted_by(answer)) {
      apply(cluster_->on_store(answer, clock_.now()));
    }
  });
}

/// Waits for the table of names. Until then an unknown name may have a holder.
void NodeCore::become_ready() {
  knows_names_ = true;
  names_.set_ready();
  steadiness_.note_joined(clock_.now());
  std::string unsteady = unsteadiness();
  {
    base::MutexLock lock{mutex_};
    // At once, so that no probe passes in between.
    symptoms_.texts[ConditionCode::unsteady] = std::move(unsteady);
    ready_ = true;
    changed_.notify_all();
  }
  base::log(LogLevel::info, "node", "ready: {} in cluster '{}'", id().text(), config_.cluster);
  note_member(cluster_->self(), "has joined");
  note_conditions();
  tell_witness();
  hosting_.on_ready();
  follow_marks();
  if (const std::string name = std::exchange(kept_, {});
      !name.empty() && cluster_->leader() == id()) {
    hosting_.start_kind(name, {.name = name, .placement = "any"}, [](const auto&) {});
  }
}

void NodeCore::carry_out(const registry::Event& event) {
  if (const auto* up = std::get_if<registry::MemberUp>(&event)) {
    base::log(LogLevel::info, "node", "{} is up at {}", up->member.id.text(), up->member.address);
    for (const std::string& kind : up->member.hosts) {
      actors::kind_id(kind);  // for the dead letters to its names
    }
    publish_view();
    // It may bring a pool's first workers, which the oldest jobs of all nodes are to get.
    for (const std::string& kind : up->member.hosts) {
      system_.core().absent_receivers().note_found(kind, true);
    }
    publish(actors::NodeUp{public_member(up->member)});
  } else if (const auto* suspect = std::get_if<registry::MemberSuspect>(&event)) {
    base::log(LogLevel::warn, "node", "{} does not answer", suspect->member.id.text());
    note_member(suspect->member, "does not answer");
    publish_view();
  } else if (const auto* alive = std::get_if<registry::MemberAlive>(&event)) {
    base::log(LogLevel::info, "node", "{} answers again", alive->member.id.text());
    publish_view();
  } else if (const auto* leaving = std::get_if<registry::MemberLeaving>(&event)) {
    base::log(LogLevel::info, "node", "{} is leaving", leaving->member.id.text());
    publish_view();
  } else if (std::holds_alternative<registry::MemberChanged>(event)) {
    publish_view();
  } else if (const auto* left = std::get_if<registry::MemberLeft>(&event)) {
    on_member_left(*left);
  } else if (const auto* down = std::get_if<registry::MemberDown>(&event)) {
    on_member_down(*down);
  } else if (const auto* ready = std::get_if<registry::Ready>(&event)) {
    on_ready(*ready);
  } else if (const auto* self_down = std::get_if<registry::SelfDown>(&event)) {
    on_self_down(*self_down);
  } else if (const auto* paused = std::get_if<registry::SelfPaused>(&event)) {
    base::log(LogLevel::warn, "node", "this node stood still for {} ms",
              std::chrono::duration_cast<std::chrono::milliseconds>(paused->gap).count());
  } else if (const auto* drained = std::get_if<registry::Drained>(&event)) {
    drain_.on_drained(drained->moved);
  }
  hosting_.on_event(event);
}

void NodeCore::on_ready(const registry::Ready& ready) {
  publish_view();
  has_joined_ = true;
  if (ready.store != names_access_.store()) {
    base::MutexLock lock{mutex_};
    states_.reset();
  }
  store_refusal_.clear();
  parts_.remember_store(ready.store);
  const bool is_reached = names_access_.enter(ready.store, id());
  const bool is_kept = parts_.keeps_store && !is_temporary(ready.store);
  if (is_reached || is_kept) {
    own_store_ = ready.store;
  }
  if (is_kept) {
    cluster_options_.store_tie =
        is_reached ? registry::StoreTie::bound : registry::StoreTie::joins_only;
  }
  host_only_what_can_start();
}

/// Actors with TROUPE_STATE must not come to a node that cannot open their store.
void NodeCore::host_only_what_can_start() {
  std::vector<std::string> hosts = self().hosts;
  for (const auto& kind : kinds_.stored_of_system()) {
    if (std::ranges::count(hosts, kind->name) == 0) {
      hosts.push_back(kind->name);
    }
  }
  std::string why;
  std::erase_if(hosts, [&](const std::string& name) {
    if (!kinds_.is_stored(name)) {
      return false;
    }
    const auto store = states();
    if (store.ok()) {
      return false;
    }
    const bool is_of_system = name.starts_with("system/");
    if (!is_of_system) {
      why = "'" + name + "': " + store.error().context;
    }
    // If the cluster has no store, no node is better. The failed start tells the sender why.
    return store.error().code == Errc::unavailable ||
           (is_of_system && store.error().code == Errc::refused);
  });
  if (!why.empty()) {
    base::log(LogLevel::warn, "node", "this node hosts stored actors that it cannot run, such as {}", why);
  }
  apply(cluster_->set_hosts(std::move(hosts), clock_.now()));
}

std::vector<actors::AnyRef> NodeCore::other_controls() {
  std::vector<actors::AnyRef> controls;
  for (const registry::Member& member : cluster_->members()) {
    if (registry::is_live(member) && member.id != id()) {
      controls.push_back(control_of(member.id));
    }
  }
  return controls;
}

void NodeCore::publish_view() {
  ++view_version_;
  std::vector<registry::Member> members = cluster_->members();
  transport::Roster roster;
  for (const registry::Member& member : members) {
    if (member.id != id() && member.state != registry::MemberState::joining) {
      roster.nodes.push_back({member.id, member.address, !registry::is_live(member)});
    }
  }
  transport_.set_roster(std::move(roster));
  hosting_.on_members(members);
  tell_witness();
  base::MutexLock lock{mutex_};
  members_ = std::move(members);
  changed_.notify_all();
}

void NodeCore::tell_witness() {
  if (!tell_witness_) {
    return;
  }
  control::WitnessNote note{.cluster = config_.cluster, .life = id()};
  // Only a life that the store has granted to this process may be reported (G10).
  std::vector<registry::Member> members =
      knows_names_ && !drain_.has_left() ? cluster_->members() : std::vector<registry::Member>{};
  std::erase_if(members, [this](const registry::Member& member) {
    return member.id == id() || !registry::is_live(member);
  });
  // The oldest member that is up finds new holders for the names.
  std::ranges::sort(members, {}, [](const registry::Member& member) {
    return std::tuple{member.state != registry::MemberState::up, member.id.incarnation, member.id.name};
  });
  members.resize(std::min(members.size(), witness_members_max));
  for (const registry::Member& member : members) {
    note.members.push_back(member.address);
  }
  tell_witness_(std::move(note));
}

void NodeCore::take_report(const control::ReportDeath& report) {
  base::log(LogLevel::info, "node", "the witness of {} reports its death", report.life.text());
  // The handler that has ended it is known before its actor starts elsewhere (G17).
  if (DeathNote note; report.death_note.size() == sizeof note) {
    std::memcpy(static_cast<void*>(&note), report.death_note.data(), sizeof note);
    deaths_.record(note.death(), [] {});
  }
  apply(cluster_->note_witnessed(report.life, clock_.now()));
}

/// Cuts the link and ends all that waits for the peer, before its names get new holders.
void NodeCore::cut(const base::NodeId& peer, const std::string& reason) {
  publish_view();  // first, because the peer is refused with the current view
  transport_.disconnect(peer, reason);
  if (const std::shared_ptr<RemoteSink> sink = router_.find(peer)) {
    sink->lose(reason);
  }
}

void NodeCore::on_member_down(const registry::MemberDown& down) {
  base::log(LogLevel::warn, "node", "{} is down: {}", down.member.id.text(), down.reason);
  note_member(down.member, "is down", down.reason);
  if (down.was_member) {
    lost_nodes_.note_down(down.member, clock_.wall_now());
  }
  cut(down.member.id, down.reason);
  publish(actors::NodeDown{public_member(down.member)});
}

LostNodes& NodeCore::lost_nodes() {
  lost_nodes_.follow(cluster_->find(registry::settings_record));
  return lost_nodes_;
}

void NodeCore::on_member_left(const registry::MemberLeft& left) {
  base::log(LogLevel::info, "node", "{} has left", left.member.id.text());
  const base::NodeId peer = left.member.id;
  if (peer == id()) {
    return;
  }
  note_member(left.member, "has left");
  publish_view();
  publish(actors::NodeDown{public_member(left.member)});
  departed_.insert(peer);
  (void)system_.timers().add(clock_.now() + goodbye_wait_max, [this, peer] { cut_departed(peer); });
}

void NodeCore::cut_departed(const base::NodeId& peer) {
  if (departed_.erase(peer) > 0) {
    cut(peer, "it has left the cluster");
  }
}

// Queries.

std::optional<Error> NodeCore::refusal() const {
  const base::MutexLock lock{mutex_};
  return refusal_;
}

bool NodeCore::wait_ready(base::Duration timeout) {
  base::MutexLock lock{mutex_};
  return changed_.wait_for(mutex_, std::min(timeout, thread_wait_max),
                           [this]() TROUPE_REQUIRES(mutex_) { return ready_ || refusal_; }) &&
         ready_;
}

bool NodeCore::wait_for_nodes(std::size_t count, base::Duration timeout) {
  base::MutexLock lock{mutex_};
  return changed_.wait_for(mutex_, std::min(timeout, thread_wait_max), [&]() TROUPE_REQUIRES(mutex_) {
    const auto live = std::count_if(members_.begin(), members_.end(), registry::is_live);
    return static_cast<std::size_t>(live) >= count;
  });
}

std::vector<registry::Member> NodeCore::members() const {
  base::MutexLock lock{mutex_};
  return members_;
}

std::string NodeCore::name_of(base::ActorId actor) const {
  return actor == control_actor_id ? control::actor_name : hosting_.name_of(actor);
}

actors::AnyRef NodeCore::control_of(const base::NodeId& node) {
  return {*router_.sink_for({node, control_actor_id, {}}), control_actor_id};
}

void NodeCore::sample_rate() {
  const std::uint64_t delivered = system_.quick_ledger().delivered;
  messages_per_second_.store(static_cast<std::int64_t>(delivered - delivered_before_),
                             std::memory_order_relaxed);
  delivered_before_ = delivered;
  {
    base::MutexLock lock{mutex_};
    names_held_ = static_cast<std::uint32_t>(hosting_.catalog().singles());
  }
  follow_address();
  joins_.forget_old_dials();
  // Here, and not at the death, so that no failover waits for it.
  if (knows_names_ && clock_.now() < cluster_->acts_until() && !lost_nodes().is_empty()) {
    if (registry::Settings change = lost_nodes_.change(cluster_->members()); !change.empty()) {
      hosting_.claims().set(std::move(change));
    }
  }
  tell_witness();
  note_conditions();
  const control::HealthReply present = health();
  for (const control::Condition& condition : present.conditions) {
    if (condition.code != "joining") {  // which each start has
      system_.core().observer().events().add(
          {.what = "condition", .reason = condition.code, .text = condition.text});
    }
  }
  watch_->begin_second();
  watch_->follow_marks(knows_names_ && !drain_.has_left() && cluster_->acts_until() > clock_.now(),
                       view_version_);
  names_.tidy();
  if (knows_names_ && !drain_.is_running()) {
    schedule_watch_->tick(cluster_->members().size());
    schedule_sweep_->tick(view_version_);
    follow_marks();
  }
  // The registry forgets a dead member without an event.
  if (!drain_.is_running() && std::ranges::count_if(cluster_->members(), registry::is_dead) <
                                  std::ranges::count_if(members(), registry::is_dead)) {
    publish_view();
  }
  const bool is_store_away =
      (has_joined_ ? !knows_names_ || cluster_->acts_until() <= clock_.now()
                   : store_refusal_.starts_with(unopened_store) ||
                         cluster_->hindrance() == registry::Hindrance::unread_store) ||
      !store_health().problem.empty();
  if (is_store_away || drain_.is_running() || cluster_->awaits_long_lease()) {
    names_.extend_waits();
  } else if (knows_names_) {
    hosting_.locator().ask_awaited_holders();
  }
  if (knows_names_ && std::exchange(told_lease_, cluster_->lease()) != cluster_->lease()) {
    base::log(LogLevel::info, "node",
              "the cluster's lease is now {}, the longest of its nodes; this node was given {}",
              base::exact_text(told_lease_), base::exact_text(config_.lease));
  }
  if (knows_names_ && !ending_ && !drain_.has_left() &&
      cluster_->self().hosts.size() < self().hosts.size()) {
    host_only_what_can_start();  // the store may be there now
  }
  if (!ending_) {
    run_lazily(system_, rate_interval, [this] { sample_rate(); });
  }
}

}  // namespace troupe::node
