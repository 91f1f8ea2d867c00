#include "node/testing/world.hpp"

#include <algorithm>
#include <cstdlib>
#include <numeric>
#include <ranges>
#include <string_view>
#include <utility>

#include "actors/message/readable_types.hpp"
#include "base/check.hpp"
#include "base/log.hpp"
#include "node/node_core.hpp"
#include "node/sleep/memory_meter.hpp"
#include "registry/cluster.hpp"
#include "registry/member.hpp"
#include "store/testing/simulated_store.hpp"

namespace troupe::harness {

namespace {

constexpr std::size_t scheduler_steps_max = 100'000;
constexpr std::size_t rounds_an_instant_max = 100'000;
constexpr base::Duration end_time_max = std::chrono::seconds{10};
constexpr std::uint32_t simulated_workers = 2;
constexpr std::uint32_t linger_ms = 1000;
/// No frame travels for so long.
constexpr base::Duration quiet_time = std::chrono::milliseconds{2};
/// After a jump, the nodes renew their leases and look for what is due. Then the work is on time.
constexpr base::Duration jump_lead = std::chrono::milliseconds{200};
/// That costs about as much as an idle second.
constexpr base::Duration jump_min = std::chrono::seconds{2};

bool is_logging() {
  static const bool logging = std::getenv("TROUPE_LOG") != nullptr;
  return logging;
}

/// The types that a simulated node announces if its process may hold two versions of a program; see
/// NodeParts::types.
///
/// A real node announces one version of a type. So the nodes of the other version send it by field
/// name, and add its former names. Here no node can tell which version is its own: a test may ask
/// with either through any node. So each announces a version that nobody else has, with this shape.
std::vector<std::uint64_t> types_of_any_version(std::uint32_t own_shape) {
  const std::vector<std::uint64_t> readable = actors::readable_types();
  std::set<std::uint32_t> changed;
  for (const std::uint64_t type : readable) {
    const auto id = static_cast<std::uint32_t>(type >> 32U);
    for (const actors::ReadableType* one : actors::readable_namesakes({.name = {}, .id = id})) {
      if (one->type().shape() != static_cast<std::uint32_t>(type) ||
          !one->type().former_names.empty()) {
        one->type().visit_names([&](std::string_view name) { changed.insert(base::fnv1a(name)); });
      }
    }
  }
  std::set<std::uint64_t> types;
  for (const std::uint64_t type : readable) {
    const auto id = static_cast<std::uint32_t>(type >> 32U);
    types.insert(changed.contains(id) ? std::uint64_t{id} << 32U | own_shape : type);
  }
  return {types.begin(), types.end()};
}

}  // namespace

/// One incarnation of a node, from its start to its end or crash.
struct World::Life final : node::MemoryMeter {
  Life(base::Random random, std::string name_given, std::string address_given)
      : name(std::move(name_given)), address(std::move(address_given)), scheduler(random) {}

  [[nodiscard]] std::uint64_t bound() const override { return megabytes << 20U; }
  std::uint64_t used() override { return (other_megabytes + node->system().actor_count()) << 20U; }

  const std::string name;
  const std::string address;
  actors::StepScheduler scheduler;
  std::unique_ptr<transport::Transport> transport;
  std::unique_ptr<node::Node> node;
  /// Where its actors save. Owned by the node; empty before it needs one.
  std::weak_ptr<store::testing::SimulatedStore> states;
  base::TimePoint due{};
  bool is_woken = true;
  bool is_frozen = false;
  bool is_leaving = false;
  std::string end_reason;  // set if the node has to end
  bool is_ending = false;
  base::TimePoint ending_since{};
  bool actors_stopped = false;
  std::uint64_t megabytes = 0;
  std::uint64_t other_megabytes = 0;
  std::uint64_t looks = 0;  // at its workers
  node::control::WitnessNote witness_note;
  std::map<std::string, std::uint64_t> epochs;  // of the watched names
};

World::World(std::uint64_t seed, WorldOptions options)
    : seed_(seed),
      options_(std::move(options)),
      random_(seed),
      network_(random_.split(), options_.network),
      names_(random_.split(), clock_),
      states_(base::Random{~seed}) {
  base::Log::configure(is_logging() ? base::LogLevel::debug : base::LogLevel::off,
                       base::LogFormat::text, "world");
}

World::~World() {
  for (const std::string& name : running()) {
    crash(name);
  }
}

std::string World::address(const std::string& name) const {
  const auto found = lives_.find(name);
  return found == lives_.end() ? "tcp://" + name + ":7400" : found->second->address;
}

World::Life& World::life(const std::string& name) {
  const auto found = lives_.find(name);
  TROUPE_CHECK(found != lives_.end(), "a test uses a node that does not run");
  return *found->second;
}

node::Node& World::node(const std::string& name) {
  return *life(name).node;
}

std::vector<std::string> World::running() const {
  return lives_ | std::views::keys | std::ranges::to<std::vector>();
}

bool World::is_staying(const std::string& name) const {
  const auto found = lives_.find(name);
  return found != lives_.end() && !found->second->is_leaving && found->second->end_reason.empty();
}

node::Node& World::start(const std::string& name, StartOptions options) {
  // A second process may use the name of a running node. Its key is then its address.
  const std::string key = lives_.contains(name) ? options.address : name;
  TROUPE_CHECK(!key.empty() && !lives_.contains(key), "this node runs already");
  auto owned = std::make_unique<Life>(
      random_.split(), key, options.address.empty() ? "tcp://" + name + ":7400" : options.address);
  Life& life = *owned;
  life.transport = network_.make_transport(life.address, clock_);
  if (options.keys) {
    life.transport->set_keys(*options.keys);
  } else if (options_.allowed) {
    life.transport->set_keys({{name, ""}, *options_.allowed});
  }

  node::Config config;
  config.cluster = options.cluster;
  config.name = name;
  config.labels = options.labels;
  config.demo = options_.demo;
  config.weight = options.weight;
  config.rebalance_by_load = options.rebalance_by_load;
  config.discovers_by_store = options.discovers_by_store;
  life.megabytes = options.megabytes;
  if (!options_.leases.empty()) {
    config.lease = options_.leases[random_.below(options_.leases.size())];
  }
  life.node = std::make_unique<node::Node>(std::move(config), parts_of(name, life, options));
  life.node->set_waker([&life] { life.is_woken = true; });
  life.node->core().set_end_request(
      [this, &life, name](const std::string& reason) {
        life.end_reason = reason;
        if (const auto refusal = life.node->core().refusal()) {
          refusal_ = name + " cannot start: " + refusal->context;
        }
      });
  life.node->core().set_witness(
      [&life](node::control::WitnessNote note) { life.witness_note = std::move(note); });
  const auto turns = [this, &life] {
    std::vector<actors::CurrentTurn> hot = hot_turns(life);
    if (!hot.empty()) {
      const auto first = static_cast<std::ptrdiff_t>(++life.looks % hot.size());
      std::rotate(hot.begin(), hot.begin() + first, hot.end());
    }
    hot.resize(simulated_workers);
    return hot;
  };
  life.node->core().set_workers({simulated_workers, turns, [this, &life] {
                                   return static_cast<double>(hot_turns(life).size()) / simulated_workers;
                                 }});
  acting_node_ = name;
  if (prepare) {
    prepare(*life.node);
  }
  lives_.emplace(key, std::move(owned));
  if (auto started = life.node->start(); !started.ok()) {
    problem(name + " cannot start: " + started.error().text());
  }
  acting_node_.clear();
  return *life.node;
}

std::uint64_t World::commits_of(const std::string& name) {
  const auto states = life(name).states.lock();
  return states ? states->commits() : 0;
}

std::vector<actors::CurrentTurn> World::hot_turns(Life& life) {
  std::vector<actors::CurrentTurn> turns;
  for (const std::string& name : hot_actors_) {
    const base::ActorId actor = life.node->core().names().holder_here(name);
    if (const auto hot = actor ? life.node->system().activation_of(actor) : actors::Activation{}) {
      turns.push_back({0, &hot.runnable()});
    }
  }
  return turns;
}

void World::set_other_megabytes(const std::string& name, std::uint64_t megabytes) {
  life(name).other_megabytes = megabytes;
}

node::control::WitnessNote World::witness_note(const std::string& name) {
  return life(name).witness_note;
}

void World::report_death(const node::control::WitnessNote& note) {
  using Report = node::control::ReportDeath;
  for (const auto& [name, life] : lives_) {
    if (std::ranges::count(note.members, life->address) > 0) {
      (void)actors::ActorRef<actors::Protocol<Report>>{life->node->control()}.tell(Report{note.life});
    }
  }
}

void World::allow(transport::AllowList allowed) {
  options_.allowed = std::move(allowed);
  for (const auto& [name, life] : lives_) {
    life->transport->set_keys({{name, ""}, *options_.allowed});
  }
}

node::NodeParts World::parts_of(const std::string& name, Life& life, const StartOptions& options) {
  node::NodeParts parts{.clock = machine_clocks_.try_emplace(name, *this).first->second,
                        .transport = *life.transport,
                        .scheduler = life.scheduler,
                        .incarnation = ++last_incarnation_,
                        .next_incarnation =
                            [this](std::uint64_t least) {
                              return last_incarnation_ = std::max(last_incarnation_ + 1, least);
                            },
                        .seed = random_.next()};
  parts.own_threads = false;
  if (options_.may_roll) {
    parts.types = types_of_any_version(static_cast<std::uint32_t>(parts.incarnation));
  } else if (!options.hidden_types.empty()) {
    parts.types = actors::readable_types();
    std::erase_if(parts.types, [&options](std::uint64_t type) {
      return std::ranges::count(options.hidden_types, type) > 0;
    });
  }
  if (options_.skips_time) {
    parts.cluster.names.lease = std::chrono::hours{1};
    parts.cluster.names.takeover_after = std::chrono::minutes{66};
  }
  parts.memory = life.megabytes > 0 ? &life : nullptr;
  for (const std::string& seed_name : options_.seeds) {
    parts.cluster.seeds.push_back("tcp://" + seed_name + ":7400");
  }
  parts.cluster.seeds = options.seeds.value_or(parts.cluster.seeds);
  const registry::StoreId fresh{.founded = last_incarnation_,
                                .number = last_incarnation_,
                                .machine = name,
                                .folder = "/names"};
  const bool is_given = options_.shares_store && !last_stores_.empty();
  parts.own_store =
      last_stores_.try_emplace(name, is_given ? last_stores_.begin()->second : fresh).first->second;
  if (options.store == 0U) {
    parts.own_store = fresh;
    parts.own_store.number = ~fresh.number;
    parts.own_store.folder = registry::temporary_store_prefix;
  } else if (options.store) {
    parts.own_store = {.founded = *options.store, .number = *options.store, .folder = "/names"};
  }
  parts.keeps_store = options.store.has_value();
  if (options.store ? *options.store != 0 : options_.shares_store) {
    parts.cluster.store_tie = registry::StoreTie::bound;
  }
  parts.remember_store = [this, name](const registry::StoreId& store) { last_stores_[name] = store; };
  parts.open_names = [this](const registry::StoreId& store, const base::NodeId& owner) {
    return names_.open(store, owner);
  };
  parts.open_states = [this,
                       &life](const auto&) -> base::Result<std::shared_ptr<base::StateStore>> {
    if (states_.is_away) {
      return base::Error{base::Errc::unavailable, "the database is away"};
    }
    const auto states = std::make_shared<store::testing::SimulatedStore>(
        states_, clock_, base::Random{seed_ ^ last_incarnation_});
    life.states = states;
    return std::shared_ptr<base::StateStore>{states, &states->store()};
  };
  return parts;
}

void World::crash(const std::string& name) {
  network_.crash(life(name).address);
  destroy(name);
}

/// Destroys a node without telling the others.
void World::destroy(const std::string& name) {
  Life& gone = life(name);
  const auto sent = gone.transport->counters().frames_sent;
  gone.node.reset();
  if (gone.transport->counters().frames_sent != sent) {
    problem(name + " has sent something after its end");
  }
  lives_.erase(name);
}

void World::leave(const std::string& name) {
  Life& leaver = life(name);
  leaver.is_leaving = true;
  leaver.node->leave([&leaver](node::control::DrainReply) {
    if (leaver.end_reason.empty()) {
      leaver.end_reason = "left";
    }
  });
}

void World::freeze(const std::string& name) {
  life(name).is_frozen = true;
  network_.freeze(address(name));
}

void World::thaw(const std::string& name) {
  life(name).is_frozen = false;
  network_.thaw(address(name));
}

void World::set_calendar_error(const std::string& name, base::Duration ahead) {
  machine_clocks_.try_emplace(name, *this).first->second.ahead = ahead;
}

bool World::run_life(Life& life) {
  if (life.is_frozen) {
    return false;
  }
  if (is_logging()) {
    base::Log::configure(base::LogLevel::debug, base::LogFormat::text,
                         life.name + " " + std::to_string(now().time_since_epoch().count() / 1000));
  }
  bool did = false;
  if (const auto states = life.states.lock();
      states && states->next_event() <= now() && !held_stores.contains(life.name)) {
    states->run_until(now());
    did = true;
  }
  if (std::exchange(life.is_woken, false) || life.due <= now()) {
    life.due = life.node->step();
    check_names(life);
    did = true;
  }
  const std::size_t steps = life.scheduler.run_until_idle(scheduler_steps_max);
  if (steps > 0) {
    note(steps);
    did = true;
  }
  if (!life.end_reason.empty() && !life.is_ending) {
    // As its program does, it ends first the actors, and then the links.
    life.is_ending = true;
    life.ending_since = now();
    life.node->core().stop_actors([&life] { life.actors_stopped = true; });
    did = true;
  }
  return did;
}

/// Runs all nodes until nothing is left to do at this time.
void World::settle() {
  std::vector<Life*> order;
  for (const auto& [name, life] : lives_) {
    order.push_back(life.get());
  }
  if (!order.empty()) {
    const auto first = static_cast<std::ptrdiff_t>(random_.below(order.size()));
    std::ranges::rotate(order, order.begin() + first);
  }
  std::size_t rounds = 0;
  bool busy = true;
  while (busy) {
    network_.run_until(now());
    names_.run_until(now());
    busy = false;
    for (Life* life : order) {
      acting_node_ = life->name;
      busy = run_life(*life) || busy;
    }
    acting_node_.clear();
    busy = busy || std::min(network_.next_event(), names_.next_event()) <= now();
    if (++rounds > rounds_an_instant_max) {
      problem("the nodes keep each other busy for ever at one instant");
      return;
    }
  }
  for (Life* life : order) {
    const bool late = life->is_ending && now() > life->ending_since + end_time_max;
    if (late && !life->actors_stopped) {
      problem(life->name + ": some actors did not end");
    }
    if (life->actors_stopped || late) {
      ended_[life->node->id()] = life->end_reason;
      life->transport->stop(linger_ms);
      dead_of_ended_[life->node->id()] = dead_letters_of(life->node->id());
      destroy(std::string{life->name});
    }
  }
}

void World::step(base::TimePoint latest, bool may_jump) {
  settle();
  base::TimePoint next = std::min({latest, network_.next_event(), names_.next_event()});
  for (const auto& [name, life] : lives_) {
    if (!life->is_frozen) {
      next = std::min(next, life->is_woken ? now() : life->due);
      const auto states = life->states.lock();
      next = states && !held_stores.contains(name) ? std::min(next, states->next_event()) : next;
    }
  }
  if (const base::TimePoint work = may_jump ? idle_until(latest) : now(); work >= now() + jump_min) {
    next = std::max(next, work - jump_lead);
  }
  ++instants_;
  note(static_cast<std::uint64_t>(now().time_since_epoch().count()));
  note(network_.events_delivered());
  clock_.set(std::max(next, now()));
}

void World::run_for(base::Duration time) {
  run_until([] { return false; }, time);
}

void World::skip(base::Duration time) {
  TROUPE_CHECK(options_.skips_time && time <= std::chrono::minutes{30}, "no lease may run out");
  const base::TimePoint end = now() + time;
  // Requests that are on their way would expire.
  while (now() < end &&
         std::min(network_.next_event(), names_.next_event()) < now() + std::chrono::milliseconds{20}) {
    step(now() + std::chrono::milliseconds{1});
  }
  clock_.set(std::max(now(), end));
}

/// Returns now() if a frame or a request to the store is under way.
base::TimePoint World::idle_until(base::TimePoint latest) const {
  if (names_.next_event() != base::time_never || network_.next_event() < now() + quiet_time) {
    return now();
  }
  // A sleeping actor has no timer until its node has read its due time.
  const base::Duration wait = states_.due_after(wall_now() - jump_lead) - wall_now();
  base::TimePoint next = wait < latest - now() ? now() + wait : latest;
  for (const auto& [name, life] : lives_) {
    if (life->is_frozen) {
      continue;
    }
    const auto states = life->states.lock();
    if (life->is_woken || (states && states->next_event() != base::time_never)) {
      return now();
    }
    actors::ActorSystem& system = life->node->system();
    next = std::min({next, system.timers().next_deadline(), system.requests().next_deadline()});
  }
  return next;
}

bool World::run_until(const std::function<bool()>& condition, base::Duration limit) {
  const base::TimePoint end = now() + limit;
  while (!condition()) {
    if (now() >= end) {
      return false;
    }
    step(end);
  }
  return true;
}

bool World::start_all() {
  for (const std::string& name : options_.seeds) {
    start(name);
  }
  return run_until([this] { return has_converged(); }, std::chrono::seconds{10});
}

base::Result<node::control::NameRow> World::start_actor(const std::string& at,
                                                        const std::string& kind,
                                                        node::NameOptions options) {
  // Shared, because the node may call back after this function has returned.
  auto done = std::make_shared<std::optional<base::Result<node::control::NameRow>>>();
  node(at).core().hosting().start_kind(kind, std::move(options),
                                [done](auto result) { done->emplace(std::move(result)); });
  if (!run_until([&] { return done->has_value(); }, std::chrono::seconds{30})) {
    problem("a start was never decided");
    return base::Error{base::Errc::timed_out, "a start was never decided"};
  }
  return std::move(**done);
}

const registry::Record* World::find(const std::string& at, const std::string& name) {
  return node(at).core().cluster().find(name);
}

void World::check_names(Life& life) {
  if (options_.watched_names.empty() || life.is_ending) {
    return;
  }
  const registry::Cluster& cluster = life.node->core().cluster();
  const base::NodeId& self = life.node->id();
  for (const std::string& name : options_.watched_names) {
    const registry::Record* record = cluster.find(name);
    if (record == nullptr) {
      continue;
    }
    std::uint64_t& last = life.epochs[name];
    if (record->epoch < last) {
      problem(self.text() + ": the epoch of '" + name + "' went back from " + std::to_string(last) +
              " to " + std::to_string(record->epoch));
    }
    last = record->epoch;
    if (record->state == registry::NameState::bound && record->holder == self) {
      const auto [held, is_new] = holders_.try_emplace({name, record->epoch}, self);
      if (!is_new && held->second != self) {
        problem("epoch " + std::to_string(record->epoch) + " of '" + name + "' is held by " +
                held->second.text() + " and by " + self.text());
      }
    }
  }
}

std::string World::differences() {
  std::multiset<base::NodeId> all;
  for (const auto& [name, life] : lives_) {
    all.insert(life->node->id());
  }
  std::optional<std::uint64_t> digest;
  for (const auto& [name, life] : lives_) {
    const registry::Cluster& cluster = life->node->core().cluster();
    if (!life->node->is_ready()) {
      return name + " is not ready: " + life->node->health().reason;
    }
    std::multiset<base::NodeId> seen;
    for (const registry::Member& member : cluster.members()) {
      if (registry::is_live(member)) {
        seen.insert(member.id);
      }
    }
    if (seen != all) {
      std::string text = name + " sees";
      for (const base::NodeId& id : seen) {
        text += " " + id.text();
      }
      return text;
    }
    if (digest && *digest != cluster.names_digest()) {
      return name + " knows other names";
    }
    digest = cluster.names_digest();
  }
  return {};
}

void World::check_ledgers() {
  for (const auto& [name, life] : lives_) {
    actors::LedgerSnapshot ledger = life->node->system().ledger();
    ledger.in_flight += life->node->core().names().parked();
    if (!ledger.is_balanced()) {
      problem(name + "'s ledger: " + ledger.text());
    }
  }
}

std::uint64_t World::dead_letters_of(const base::NodeId& id) const {
  for (const auto& [name, life] : lives_) {
    if (life->node->id() == id) {
      const auto dead = life->node->system().ledger().dead;
      return std::accumulate(dead.begin(), dead.end(), std::uint64_t{0});
    }
  }
  const auto found = dead_of_ended_.find(id);
  return found == dead_of_ended_.end() ? 0 : found->second;
}

void World::problem(const std::string& text) {
  const auto us = std::chrono::duration_cast<std::chrono::microseconds>(now().time_since_epoch());
  journal_.problem("at " + std::to_string(us.count()) + " us: " + text);
}

}  // namespace troupe::harness
