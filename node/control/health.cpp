#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <string>
#include <utility>
#include <vector>

#include "actors/coroutine/channel.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/observe/pool_names.hpp"
#include "actors/observe/work_counters.hpp"
#include "actors/pool/any_pool.hpp"
#include "actors/system/observer.hpp"
#include "base/transit_budget.hpp"
#include "base/version.hpp"
#include "jobs/admin/queue_counts.hpp"
#include "jobs/schedule/schedule_watch.hpp"
#include "node/monitoring/job_watch.hpp"
#include "node/monitoring/node_watch.hpp"
#include "node/node_core.hpp"
#include "protocol/audit_log.hpp"
#include "registry/slots.hpp"

// What a node tells of itself: its health, its figures, and why its named actors pause.

namespace troupe::node {

namespace {

std::map<std::string, SilenceFigures> silences_of(const std::vector<actors::RunningJob>& jobs) {
  std::map<std::string, SilenceFigures> longest;
  for (const actors::RunningJob& job : jobs) {
    if (job.is_stopped) {
      continue;  // the condition jobs_stuck is about those
    }
    std::string pool = actors::WorkCounters::group_of(job.receiver, true);
    if (longest.size() >= actors::WorkCounters::strangers_max && !longest.contains(pool)) {
      pool = actors::kind_name(actors::other_kind);
    }
    SilenceFigures& of_pool = longest[pool];
    of_pool = {std::max(of_pool.quiet, job.quiet), std::max(of_pool.idle, job.idle)};
  }
  return longest;
}

void add_work_figures(MetricsSnapshot& snapshot, const QueueCounts& counts,
                      actors::WorkCounters& book, base::WallTime now) {
  const bool is_in_charge = counts.is_in_charge();
  const control::WorkLoadReply load =
      is_in_charge ? counts.read().load(now) : control::WorkLoadReply{};
  // So the book bounds the number of series, and each stays when its jobs have ended.
  for (const control::ReceiverLoad& row : load.receivers) {
    book.add_pool(row.receiver);
  }
  snapshot.work = book.figures();
  snapshot.marks = {is_in_charge, !load.partial.empty() || book.lacks_senders(),
                    !load.missing_index.empty(), load.age_ms};
  for (const control::ReceiverLoad& row : load.receivers) {
    std::string receiver = actors::WorkCounters::group_of(row.receiver, true);
    if (!std::ranges::binary_search(snapshot.work, receiver, {}, &actors::WorkFigures::receiver)) {
      receiver = actors::kind_name(actors::other_kind);
    }
    add_receiver_load(snapshot.marks.by_receiver[receiver], row);
  }
}

}  // namespace

Conditions NodeCore::conditions() const {
  base::StateStore::Health store = store_health();
  base::MutexLock lock{mutex_};
  Symptoms symptoms = symptoms_;
  symptoms.texts[ConditionCode::joining] = ready_ ? "" : not_ready_because_;
  symptoms.is_leaving = drain_.has_begun();
  symptoms.store = std::move(store);
  return {symptoms, clock_.now(), logged_};
}

bool NodeCore::is_member() const {
  base::MutexLock lock{mutex_};
  return ready_ && !drain_.has_begun();
}

std::string NodeCore::pause() const {
  const base::Duration since = clock_.now() - cluster_->acts_until();
  if (!knows_names_ || drain_.has_left() || since < base::Duration{0}) {
    return {};
  }
  const std::string problem = names_access_.problem();
  return "its node's named actors have paused for " +
         std::to_string(std::chrono::duration_cast<std::chrono::seconds>(since).count()) +
         " s, because the store of names does not answer" + (problem.empty() ? "" : ": " + problem);
}

std::string NodeCore::store_distance() const {
  const std::optional<base::Duration> lag = cluster_->store_lag();
  if (!lag) {
    return {};
  }
  return fmt::format(
      "the store of names takes {} ms to answer this node, and is quick for most others, so {}; "
      "check the network between this node and the store",
      *lag / std::chrono::milliseconds{1},
      knows_names_ ? "its named actors mostly pause" : "it stays outside");
}

std::string NodeCore::unsteadiness() const {
  if (!steadiness_.is_unsteady(cluster_->members(), clock_.now())) {
    return {};
  }
  return fmt::format(
      "it has dropped out of the cluster twice within {} minutes, and is ready when it has been a "
      "member for {} s; check its network and its machine. The last time, {}",
      Steadiness::losses_within / std::chrono::minutes{1},
      Steadiness::steady_after / std::chrono::seconds{1}, last_end_);
}

OwnLoad NodeCore::own_load() const {
  const WorkerLoad& load = watch_->sampler().worker_load();
  return {workers_.count, load.recent(), load.overloaded_seconds()};
}

CapacityFigures NodeCore::note_capacity() {
  const actors::LoadShedder& shedder = system_.core().shedder();
  const OwnLoad own = own_load();
  Overload::Signs signs{.shed_kind = std::string{actors::kind_name(shedder.last_kind())},
                        .load = own.load,
                        .overloaded_seconds = own.overloaded_seconds,
                        .memory_refusal = hosting_.pacer().refusal()};
  const Expirer::Figures expiry = hosting_.waker().expiry();
  CapacityFigures figures{.load = own.load,
                          .memory_bound = hosting_.evictor().bound(),
                          .memory_used = hosting_.evictor().used(),
                          .evictions = hosting_.evictor().evictions(),
                          .moves_by_load = hosting_.rebalancer().moves_by_load(),
                          .waiting_lists = hosting_.waker().lists().size(),
                          .expiry_deletions = expiry.deleted,
                          .expiry_wakes = expiry.woken,
                          .expiry_lag_seconds = std::chrono::duration<double>{expiry.lag}.count()};
  for (std::size_t cause = 0; cause < signs.shed.size(); ++cause) {
    signs.shed.at(cause) = shedder.shed(static_cast<actors::LoadShedder::Cause>(cause));
    figures.shed[Overload::cause_names.at(cause)] = signs.shed.at(cause);
  }
  overload_.note(signs, clock_.now());
  figures.overloads = overload_.by_cause();
  return figures;
}

JoinReport::View NodeCore::join_view() const {
  return {transport_.address(), has_joined_, cluster_->hindrance(), cluster_->unjoined(),
          cluster_options_.seeds};
}

std::string NodeCore::why_not_ready() const {
  const auto not_joined = [](const std::string& why) {
    return "not joined yet" + (why.empty() ? "" : "; " + why);
  };
  JoinReport::View view = join_view();
  if (view.hindrance == registry::Hindrance::no_seed &&
      clock_.now() - started_at_ < std::chrono::seconds{1}) {
    view.hindrance = registry::Hindrance::none;  // its seeds have had no time to answer
  }
  if (!has_joined_ && view.hindrance == registry::Hindrance::old_node) {
    return not_joined(old_nodes_text(cluster_->old_nodes()));
  }
  if (const std::vector<std::string>& nodes = cluster_->awaited(); !nodes.empty()) {
    const bool shares_address =
        std::ranges::count(view.unjoined, view.address, &registry::UnjoinedNode::address) != 0;
    const bool is_one = nodes.size() == 1;
    return fmt::format("it has no connection to the member{} {}, and joins again when it has; ",
                       is_one ? "" : "s", fmt::join(nodes, ", ")) +
           (shares_address ? "several nodes tell " + view.address + ", so give each its own --advertise"
            : is_one       ? "check the network between the two"
                           : "check the network between this node and those");
  }
  if (!store_refusal_.empty()) {
    return not_joined(store_refusal_);
  }
  if (has_joined_ || view.hindrance == registry::Hindrance::unread_store) {
    if (const std::string problem = names_access_.problem(); !problem.empty()) {
      return "the store of names does not answer: " + problem;
    }
  }
  if (const std::string distance = store_distance(); !distance.empty()) {
    return not_joined(distance);
  }
  const std::string reason = has_joined_ || self_down_ ? "" : joins_.reason(view);
  return not_joined(reason.empty() ? last_end_ : reason);
}

void NodeCore::note_why_not_ready() {
  if (!knows_names_) {
    std::string why = why_not_ready();
    const base::MutexLock lock{mutex_};
    not_ready_because_ = std::move(why);
  }
}

void NodeCore::note_conditions() {
  router_.audit()->sum_up();
  CapacityFigures capacity = note_capacity();
  Symptoms symptoms{.pause = pause(),
                    .paused_since = std::max(cluster_->acts_until(), started_at_),
                    .heartbeat = ending_ ? base::time_never : clock_.now(),
                    .left_threads = system_.core().runs().left_threads(),
                    .overload = overload_.text(),
                    .quarantined = system_.core().observer().work().quarantined(clock_.now()),
                    .shortage = system_.core().runs().shortage()};
  using enum ConditionCode;
  auto& texts = symptoms.texts;
  texts[pinned] = hosting_.rebalancer().pins();
  texts[starts_failing] = hosting_.failing_slots().text();
  texts[names_down] = hosting_.down_names().report();
  event_watch_.poll(system_.core().observer().events(), system_.core().peer_types(), clock_.now());
  texts[crashing] = event_watch_.crashing(id().name);
  texts[work_unreadable] = event_watch_.unreadable();
  texts[commits_lost] = lost_commits_text(lost_commits_, clock_.wall_now());
  texts[keys_ignored] = ignored_keys_ ? ignored_keys_() : "";
  texts[link_breaking] = router_.link_breaks().text(clock_.now());
  // Until it has joined, the condition `joining` says the same.
  texts[old_member] = has_joined_ ? old_nodes_text(cluster_->old_nodes()) : "";
  if (watchdog_ != nullptr) {
    symptoms.busy = watchdog_->busy();
    symptoms.workers = watchdog_->workers();
  }
  if (!self_down_ && !drain_.is_running()) {
    const JoinReport::View view = join_view();
    texts[split] = joins_.split(view);
    texts[foreign_seed] = joins_.foreign_seed(view);
    texts[store_distant] = store_distance();
    texts[unsteady] = unsteadiness();
  }
  note_why_not_ready();
  const bool is_stuck = hosting_.evictor().is_stuck();
  {
    base::MutexLock lock{mutex_};
    if (is_stuck) {
      symptoms.stuck_since = std::min(symptoms_.stuck_since, clock_.now());
    }
    symptoms_ = std::move(symptoms);
    capacity_ = std::move(capacity);
  }
  const Conditions now = conditions();
  Conditions before;
  {
    base::MutexLock lock{mutex_};
    before = std::exchange(logged_, now);
  }
  now.log_changes(before);
}

base::StateStore::Health NodeCore::store_health() const {
  base::MutexLock lock{mutex_};
  return states_ ? states_->health() : base::StateStore::Health{};
}

control::LedgerRow NodeCore::ledger() const {
  actors::LedgerSnapshot snapshot = system_.ledger();
  snapshot.in_flight += names_.parked();
  control::LedgerRow row;
  row.node = id().name;
  row.sent = snapshot.sent;
  row.delivered = snapshot.delivered;
  row.in_flight = snapshot.in_flight;
  for (std::uint8_t reason = 0; reason < base::outcome_count; ++reason) {
    if (snapshot.dead[reason] > 0) {
      row.dead.push_back({std::string{base::to_string(static_cast<base::Outcome>(reason))},
                          snapshot.dead[reason]});
    }
  }
  row.balanced = snapshot.is_balanced();
  return row;
}

MetricsSnapshot NodeCore::metrics_snapshot() const {
  MetricsSnapshot snapshot;
  snapshot.version = base::version;
  snapshot.cluster = config_.cluster;
  snapshot.node = id().name;
  snapshot.uptime = clock_.now() - started_at_;
  const Conditions present = conditions();
  snapshot.is_ready = present.obstacle().empty();
  snapshot.conditions = present.by_code();
  snapshot.actors = system_.actor_count();
  snapshot.open_asks = system_.requests().open_count();
  snapshot.blocking = system_.blocking_calls().counts();
  snapshot.ledger = system_.quick_ledger();
  snapshot.transport = transport_.counters();
  const base::StateStore::Health store = store_health();
  snapshot.store_waiting = store.waiting;
  snapshot.store_failing = std::max(present.duration_of(Conditions::Code::store_failing),
                                    present.duration_of(Conditions::Code::paused));
  const base::TimePoint now = clock_.now();
  snapshot.store_oldest = now - std::min(now, store.oldest_since);
  snapshot.commits = store.commits;
  snapshot.store_losses = store_losses_.load(std::memory_order_relaxed);
  snapshot.kinds = system_.core().observer().figures();
  for (const auto& kind : kinds_.all()) {
    snapshot.kinds.try_emplace(kind->counted_type->kind);  // so that its first failure is a rise
    if (kind->options.workers > 0) {
      system_.core().observer().work().add_pool(kind->name);
    }
  }
  add_work_figures(snapshot, watch_->queue_counts(), system_.core().observer().work(),
                   clock_.wall_now());
  snapshot.rules = hosting_.rules().all();
  snapshot.time = clock_.wall_now();
  snapshot.kinds.try_emplace(actors::other_kind);
  snapshot.deliveries_waiting = system_.core().ledger().waiting_deliveries();
  snapshot.own = system_.core().observer().own_metrics().all();
  snapshot.spans_dropped = system_.core().observer().spans().unexported();
  snapshot.silences = silences_of(runs_.running());
  snapshot.quarantined = system_.core().observer().work().quarantined(now);
  for (const ScheduleWatch::Finding& found : schedule_watch_->troubled()) {
    snapshot.schedules.push_back({found.schedule, found.pool, found.trouble});
  }
  snapshot.process = process_usage();
  const base::TransitBudget& budget = system_.core().budget();
  snapshot.transit_limit = budget.limit();
  for (std::size_t number = 0; number < base::TransitBudget::use_names.size(); ++number) {
    const auto use = static_cast<base::TransitBudget::Use>(number);
    const std::string name{base::TransitBudget::use_names.at(number)};
    snapshot.transit_bytes[name] = budget.used(use);
    snapshot.transit_waiting[name] = budget.waiting(use);
  }
  base::MutexLock lock{mutex_};
  snapshot.names_held = names_held_;
  snapshot.capacity = capacity_;
  for (const registry::Member& member : members_) {
    ++snapshot.members[std::string{registry::to_string(member.state)}];
  }
  return snapshot;
}

control::MemberRow NodeCore::own_row() const {
  control::MemberRow row;
  row.name = id().name;
  row.incarnation = id().incarnation;
  const Conditions present = conditions();
  row.state = present.obstacle();
  row.conditions = present.health().conditions;
  row.version = base::version;
  const auto label = config_.labels.find("version");
  row.build = label == config_.labels.end() ? build_ : label->second + "/" + build_;
  for (const auto& [name, pool] : config_.pools) {
    // Options such as `workers` may differ between nodes, so they do not count.
    std::string words;
    for (const std::string& word : pool.command) {
      words += word + '\0';
    }
    row.commands.push_back(name + "=" + std::to_string(base::fnv1a(words)));
  }
  for (const auto& [key, value] : config_.labels) {
    row.labels.push_back(key + "=" + value);
  }
  row.address = transport_.address();
  row.actors = system_.actor_count();
  row.messages_per_second = messages_per_second_.load(std::memory_order_relaxed);
  row.mailbox_messages = static_cast<std::int64_t>(system_.quick_ledger().in_flight);
  row.uptime_ms =
      std::chrono::duration_cast<std::chrono::milliseconds>(clock_.now() - started_at_).count();
  row.workers = workers_.count;
  row.weight = config_.weight;
  row.takes_load = config_.rebalance_by_load && present.obstacle().empty() &&
                   present.find(Conditions::Code::overloaded) == nullptr;
  const base::MutexLock lock{mutex_};
  row.load_percent = std::llround(100 * capacity_.load);
  return row;
}

actors::Task<WorkerCounts> NodeCore::count_pool_workers() {
  constexpr base::Duration places_wait_max = std::chrono::milliseconds{100};
  WorkerCounts workers;
  for (const auto& [pool, count] : crews_.workers()) {
    workers[pool].all = count;
  }
  if (!knows_names_) {
    co_return workers;
  }
  std::vector<std::pair<std::string, base::ActorId>> pools;
  for (const std::string& pool : crews_.pools()) {
    pools.emplace_back(pool, crews_.actor_of(pool));
  }
  for (const std::string& name : hosting_.held_names()) {
    const registry::Record* const record = cluster_->find(name);
    if (record != nullptr && record->kind == client_pool_kind &&
        record->state == registry::NameState::bound && record->holder == id()) {
      pools.emplace_back(name, record->actor);
    }
  }
  using CountedPool = std::pair<std::string, WorkerCount>;
  const actors::Channel<CountedPool> told{pools.size() + 1};
  auto asked = std::ranges::count_if(pools, [&](const auto& pool) {
    return system_.call(system_.ref_of(pool.second), [told, name = pool.first] {
      if (const actors::AnyPool* const object = actors::AnyPool::in_turn()) {
        const actors::AnyPool::Load load = object->load();
        (void)told.try_send(CountedPool{name, {load.client_places, load.busy}});
      }
    });
  });
  const auto timer =
      system_.timers().add(system_.clock().now() + places_wait_max, [told] { told.close(); });
  for (; asked > 0; --asked) {
    const auto counted = co_await told.receive();
    if (counted && counted->second.all + counted->second.busy > 0) {
      WorkerCount& sum = workers[actors::WorkCounters::group_of(counted->first, true)];
      sum.all += counted->second.all;
      sum.busy += counted->second.busy;
    }
  }
  (void)system_.timers().cancel(timer);
  co_return workers;
}

std::function<void()> NodeCore::make_pool_namer() {
  using Names = std::set<std::string, std::less<>>;
  return [this, names = std::make_shared<actors::PoolNames>(), external = Names{},
          revision = ~std::uint64_t{0}]() mutable {
    if (!knows_names_) {
      return;
    }
    if (std::exchange(revision, cluster_->revision()) != cluster_->revision()) {
      external.clear();
      for (const auto& [name, record] : cluster_->records()) {
        if (record.kind == client_pool_kind) {
          external.insert(name);
        }
      }
    }
    Names hosted;
    for (const registry::Member& member : cluster_->members()) {
      hosted.insert(member.hosts.begin(), member.hosts.end());
    }
    Names all = external;
    // Alerts match a pause with the counts by their label, so both need the same one.
    for (const auto& [pool, rule] : hosting_.rules().all()) {
      if (registry::host_of(pool, hosted).empty()) {
        all.insert(pool);
      }
    }
    all.merge(hosted);
    names->set(std::move(all));
  };
}

}  // namespace troupe::node
