#include "node/node.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <future>
#include <iostream>
#include <optional>
#include <stop_token>
#include <utility>

#include "actors/activation.hpp"
#include "actors/host_rules.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/patterns/watchdog.hpp"
#include "actors/scheduler/own_thread.hpp"
#include "actors/scheduler/step_scheduler.hpp"
#include "actors/scheduler/usable_cores.hpp"
#include "actors/scheduler/worker_pool.hpp"
#include "actors/system/activations.hpp"
#include "actors/system/simulation.hpp"
#include "base/blocked_signals.hpp"
#include "base/log.hpp"
#include "base/log_hook.hpp"
#include "base/mutex.hpp"
#include "gateway/api/http_port.hpp"
#include "node/check/state_check.hpp"
#include "node/child/command_worker.hpp"
#include "node/child/own_program.hpp"
#include "node/child/process_worker.hpp"
#include "node/child/worker_loop.hpp"
#include "node/config/pool_settings.hpp"
#include "node/demo_actors.hpp"
#include "node/loop/cluster_thread.hpp"
#include "node/monitoring/metrics.hpp"
#include "node/monitoring/span_exporter.hpp"
#include "node/names/cluster_store.hpp"
#include "node/node_core.hpp"
#include "node/process/build_id.hpp"
#include "node/process/death_watch.hpp"
#include "node/process/incarnation.hpp"
#include "node/process/job_access.hpp"
#include "node/process/node_keys.hpp"
#include "node/process/plugin.hpp"
#include "node/process/process_memory.hpp"
#include "node/process/seed_watcher.hpp"
#include "node/process/signals.hpp"
#include "node/process/start_failure.hpp"
#include "node/process/witness_link.hpp"
#include "node/process/worker_stack.hpp"
#include "node/store_choice.hpp"
#include "registry/slots.hpp"
#include "transport/zmq/zmq_transport.hpp"

namespace troupe::node {

using base::Errc;
using base::Error;
using base::LogLevel;

namespace {

constexpr base::Duration start_timeout = std::chrono::seconds{10};
constexpr base::Duration stop_timeout = std::chrono::seconds{10};
/// The log names handlers that take longer.
constexpr base::Duration turn_max = std::chrono::seconds{1};

void log_bound_of_memory(const MemoryMeter* memory, const Config& config) {
  if (memory == nullptr) {
    base::log(LogLevel::info, "node", "no bound of memory; TROUPE_MEMORY=2G would give one");
    return;
  }
  base::log(LogLevel::info, "node", "the bound of memory is {} MiB, {}", memory->bound() >> 20U,
            config.memory != 0 ? "as set" : "80 % of the limit of the cgroup or the rlimit, or more if the "
                                            "program itself needs that");
}

/// Returns the exit code of the program.
int report_failed_start(const Error& error) {
  const StartFailure failure = failure_of_start(error);
  std::cerr << failure.report(program_invocation_short_name);
  return failure.exit_code;
}

/// Differs between nodes that start in the same millisecond.
std::uint64_t seed_of_life(const std::string& name, std::uint64_t incarnation) {
  return incarnation * 0x9E3779B97F4A7C15U ^
         (base::fnv1a(name) + static_cast<std::uint64_t>(::getpid()) * 0xD1B54A32D192ED03U);
}

std::unique_ptr<DeathWatch> watch_deaths(NodeCore& core) {
  return std::make_unique<DeathWatch>(DeathWatch::Parts{
      core.system().core(),
      core.loop().posting(std::bind_front(&DeathRegistry::record, &core.deaths())),
      core.loop().posting(std::bind_front(&DeathRegistry::pardon, &core.deaths())),
      core.config().record_crashes});
}

void link_to_witness(NodeCore& core, const NodeKeys& keys, const DeathWatch& deaths) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): as for the settings
  const char* const socket = std::getenv(control::witness_variable);
  if (socket == nullptr || *socket == '\0') {
    return;
  }
  core.set_witness([link = std::make_shared<WitnessLink>(socket), &keys,
                    &deaths](control::WitnessNote note) {
    note.key = keys.own_file();
    note.death_file = deaths.note_path();
    link->tell(note);
  });
}

std::unique_ptr<gateway::HttpPort> make_gateway(NodeCore& core, const NodeKeys& keys) {
  const Config& config = core.config();
  NameDirectory& names = core.names();
  const auto deliver = [&names](const std::string& name, actors::Envelope&& message) {
    return names.deliver(name, std::move(message));
  };
  return std::make_unique<gateway::HttpPort>(gateway::Gateway::Parts{
      .options = {.cluster = config.cluster,
                  .node = config.name,
                  .address = config.http,
                  .pages = config.http_pages,
                  .threads = config.http_threads,
                  .workers = config.workers,
                  .has_keys = !config.keys.empty(),
                  .is_public = config.gateway && (!config.keys.empty() || config.insecure)},
      .system = core.system().core(),
      .names = {.deliver = deliver, .relay = [&names] { return names.relay(); }},
      .kind_of = [&core](const std::string& name) { return core.hosting().host_of(name); },
      .allowed = [&keys] { return keys.allowed(); },
      .audit = core.router().audit(),
      .is_member = [&core] { return core.is_member(); },
      .probes = {[&core] { return core.health(); },
                 [&core] { return metrics_text(core.metrics_snapshot()); }}});
}

}  // namespace

/// The parts that a real node creates itself. start() starts the threads, and stop() ends them in
/// reverse order.
struct Node::Real {
  Real(const Config& config, std::uint64_t own_incarnation)
      : incarnation(own_incarnation),
        seed(config.seed != 0 ? config.seed : seed_of_life(config.name, incarnation)),
        may_spin(config.spin && actors::has_cores_to_spin(actors::usable_cores())),
        workers({.workers = config.workers,
                 .spins_max = may_spin ? actors::WorkerPoolOptions{}.spins_max : 0}),
        keys(config.keys, config.name),
        transport(transport::make_zmq_transport({.listen = config.listen,
                                                 .advertise = config.advertise,
                                                 .cluster_key = keys.cluster(),
                                                 .seed = seed,
                                                 .cores = actors::usable_cores(),
                                                 .may_spin = may_spin},
                                                clock)),
        memory(make_memory_meter(config.memory, MemoryLimits::of_this_process(), clock)) {
    workers.set_driver(*transport->driver());
  }

  base::SteadyClock clock;
  std::uint64_t incarnation;
  std::uint64_t seed;
  bool may_spin;
  actors::WorkerPool workers;
  NodeKeys keys;
  std::unique_ptr<transport::Transport> transport;
  /// A program that changes its directory before the start must not get another store.
  const std::filesystem::path directory = [] {
    std::error_code ignored;
    return std::filesystem::current_path(ignored);
  }();
  /// Opened at the start, because it depends on what the node hosts.
  std::optional<ClusterStore> store;
  /// spawn() was called with a name and a class with stored fields.
  std::atomic<bool> spawns_stored{false};
  std::unique_ptr<MemoryMeter> memory;
  base::Mutex signals_mutex;
  /// Created by run().
  std::unique_ptr<SignalWait> signals TROUPE_GUARDED_BY(signals_mutex);
  std::optional<std::string> end_reason TROUPE_GUARDED_BY(signals_mutex);
  std::unique_ptr<SeedWatcher> seeds;
  std::unique_ptr<store::PostgresFinder> finder;
  std::unique_ptr<ClusterThread> thread;
  /// Runs on the cluster thread, with a timer.
  std::unique_ptr<actors::Watchdog> watchdog;
  std::unique_ptr<gateway::HttpPort> http;
  std::unique_ptr<DeathWatch> death_watch;
  /// start() has succeeded.
  std::atomic<bool> is_running{false};
  std::once_flag ending;
  bool has_left_actors = false;
  /// run() was called, so the program ends with the node.
  bool is_program = false;
  /// Stops the child processes that still work, also for asks, which have no stop token.
  std::stop_source child_stop;
  /// Filled in before the cluster thread starts, and so before any job.
  std::shared_ptr<actors::detail::ClusterAccess> access =
      std::make_shared<actors::detail::ClusterAccess>();

  /// Ends the waits of handlers in their JobContext::client().
  void close_connection_of_jobs() const {
    actors::detail::ClusterAccess& own = *access;
    std::shared_ptr<void> connection;  // its end waits for callbacks, so it follows the lock's
    const base::MutexLock lock{own.mutex};
    connection.swap(own.connection);
  }

  SignalWait& catch_signals() {
    base::MutexLock lock{signals_mutex};
    if (!signals) {
      signals = std::make_unique<SignalWait>();
      if (end_reason) {
        signals->wake();
      }
    }
    return *signals;
  }
  /// Ends the wait of run(), also if run() is called later.
  void request_end(const std::string& reason) {
    base::MutexLock lock{signals_mutex};
    end_reason = reason;
    if (signals) {
      signals->wake();
    }
  }

  [[nodiscard]] std::optional<std::string> requested_end() {
    const base::MutexLock lock{signals_mutex};
    return end_reason;
  }

  /// 1. Accept no more HTTP requests. 2. Stop the actors, which may still send. 3. Send the queued
  /// records and close the links. 4. Stop the cluster thread. 5. Stop the workers. A program does
  /// not wait for handlers that do not return.
  void stop(NodeCore& core) {
    http.reset();
    child_stop.request_stop();
    close_connection_of_jobs();
    const auto stopped = std::make_shared<std::promise<void>>();
    core.stop_actors([stopped] { stopped->set_value(); });
    has_left_actors = stopped->get_future().wait_for(stop_timeout) != std::future_status::ready;
    if (has_left_actors) {
      base::log(LogLevel::error, "node",
                "some actors did not stop within {} s; ending without them",
                std::chrono::duration_cast<std::chrono::seconds>(stop_timeout).count());
    }
    core.system().core().blocked_sends().close();
    core.stop_transport();
    thread->stop();
    seeds.reset();
    finder.reset();
    if (is_program && std::ranges::any_of(watchdog->busy(), [](const actors::BusyActor& actor) {
          return actor.kind != actors::BusyActor::Kind::endless;
        })) {
      base::log(LogLevel::error, "node", "ending although some handlers have not returned");
      base::LogHook::flush_all();
      std::_Exit(2);
    }
    core.set_watchdog(nullptr);
    watchdog.reset();
    workers.stop();
    death_watch.reset();
  }
};

/// The parts of a Node in the process of a worker, or of a check of states. None is ever started.
struct Node::Idle {
  base::SteadyClock clock;
  actors::StepScheduler scheduler{base::Random{1}};
  std::unique_ptr<transport::Transport> transport = transport::make_zmq_transport({}, clock);
};

Node::Node(Config config) : usable_(config.complete()) {
  if (OwnProgram::get().order() != nullptr) {
    become_worker_later(std::move(config));
    return;
  }
  const bool is_read_by_a_person = ::isatty(STDERR_FILENO) != 0;
  const base::LogFormat log_format = config.log_format.value_or(
      is_read_by_a_person ? base::LogFormat::text : base::LogFormat::json);
  base::Log::configure(config.log_level, log_format, config.name);
  if (config.check_states > 0) {
    // A running node may have this address and these folders.
    base::Log::wait_for_reader();
    make_idle_core(std::move(config));
    add_demo_if_wanted();
    return;
  }
  const auto incarnation = next_incarnation(config.data, base::wall_clock_ms());
  if (!incarnation.ok() && usable_.ok()) {
    usable_ = incarnation.error();
  }
  const base::BlockedSignals for_new_threads{!config.handle_signals};
  real_ = std::make_unique<Real>(config, incarnation.value_or(1));
  NodeParts parts{.clock = real_->clock,
                  .transport = *real_->transport,
                  .scheduler = real_->workers,
                  .incarnation = real_->incarnation,
                  .next_incarnation =
                      [directory = config.data](std::uint64_t least) {
                        const auto next = next_incarnation(directory, least);
                        if (!next.ok()) {
                          base::log(LogLevel::warn, "node", "{}", next.error().context);
                        }
                        return next.value_or(least);
                      },
                  .seed = real_->seed};
  parts.cluster.seeds = config.seeds;
  if (usable_.ok()) {
    usable_ = real_->keys.usable();
  }
  std::optional<ClusterStore>& store = real_->store;
  parts.keeps_store = true;
  parts.memory = real_->memory.get();
  parts.open_names = [&store, &watch = real_->death_watch](const auto& of, const auto& life) {
    auto names = store->open_names(of, life);
    watch->set_folder(store->locks_of(of));
    return names;
  };
  parts.remember_store = [&store](const auto& of) { store->remember(of); };
  parts.open_states = [&store](const auto& of) { return store->open_states(of); };
  make_core(std::move(config), std::move(parts));
  if (!core_->config().handle_signals) {
    system().own_threads().block_signals();
  }
  kinds().set_isolation([this, log_format](Kind& kind) {
    ProcessWorker::take_over(kind, {.pool = kind.name, .node = id().name, .log_format = log_format},
                             real_->child_stop.get_token());
  });
  add_demo_if_wanted();
  if (lacks_store(core_->config()) && core_->config().default_store.empty()) {
    kinds().note_no_store();
  }
}

/// The node of this process's parent has the address, the folders and the store. None is touched.
void Node::become_worker_later(Config config) {
  const WorkerOrder& order = *OwnProgram::get().order();
  base::Log::configure(config.log_level, order.log_format, order.node);
  base::Log::wait_for_reader();
  usable_ = {};  // a folder that only the node needs may have gone since
  const bool records_crashes = config.record_crashes;
  make_idle_core(std::move(config));
  kinds().set_isolation([&order, records_crashes](Kind& kind) {
    if (kind.name == order.pool) {
      if (records_crashes) {
        WorkerStack::record_in(base::Descriptor{order.stack_file});
      }
      WorkerLoop::serve(kind, order.node);
    }
  });
}

void Node::make_idle_core(Config config) {
  idle_ = std::make_unique<Idle>();
  make_core(std::move(config), {idle_->clock, *idle_->transport, idle_->scheduler});
}

/// The rest of main() expects a running node, so this must not return.
void Node::check_states_and_exit() {
  const base::Result<void> loaded = usable_.ok() ? load_plugins() : usable_;
  const int exit_code = loaded.ok() ? check_stored_states(core_->config(), kinds())
                                    : report_failed_start(loaded.error());
  base::LogHook::flush_all();
  (void)std::fflush(nullptr);
  std::_Exit(exit_code);  // other threads of the program may still use its static objects
}

Node::Node(Config config, NodeParts parts) : usable_(config.complete()) {
  make_core(std::move(config), std::move(parts));
  add_demo_if_wanted();
}

void Node::make_core(Config config, NodeParts parts) {
  core_ = std::make_unique<NodeCore>(std::move(config), std::move(parts));
  system().set_names(this);
}

Node::~Node() {
  if (real_) {
    end(true);
  }
}

void Node::add_demo_if_wanted() {
  if (core_->config().demo) {
    register_demo_actors(kinds());
    kinds().let_all_give_way();
    core_->keep("squares");
  }
}

Kinds& Node::kinds() {
  return core_->kinds();
}

base::Result<void> Node::start() {
  // The constructor of a checked actor may use the node, and must not wait for its own check.
  if (idle_ && core_->config().check_states > 0 && actors::Activation::current()) {
    return {};
  }
  std::call_once(starting_, [this] {
    started_ = start_now();
    is_started_ = started_.ok();
  });
  if (has_ended_.load(std::memory_order_acquire)) {
    return Error{Errc::closed, "the node has ended"};
  }
  return started_;
}

base::Result<void> Node::load_plugins() {
  for (const std::string& path : core_->config().plugins) {
    if (auto loaded = load_plugin(path, kinds()); !loaded.ok()) {
      return loaded;
    }
  }
  return {};
}

base::Result<void> Node::start_now() {
  if (idle_ && core_->config().check_states > 0) {
    check_states_and_exit();
  }
  if (!usable_.ok()) {
    return usable_;
  }
  if (auto loaded = load_plugins(); !loaded.ok()) {
    return loaded;
  }
  if (idle_) {
    return Error{Errc::refused,
                 "this process is a worker of '" + OwnProgram::get().order()->pool +
                     "', but has not hosted that pool"
                     "\n  why: a worker with .own_process runs main() again, up to its call of host()"
                     "\n  try: call host() in each run of the program, and before any node starts"};
  }
  for (const auto& [name, pool] : core_->config().pools) {
    const std::stop_token stop = real_ ? real_->child_stop.get_token() : std::stop_token{};
    const auto access = real_ ? real_->access : nullptr;
    if (auto hosted = CommandWorker::host(kinds(), name, pool, stop, access); !hosted.ok()) {
      return hosted;
    }
  }
  return real_ ? start_real() : core_->start();
}

base::Result<void> Node::open_store() {
  const Config& config = core_->config();
  bool has_work_to_keep = real_->spawns_stored;
  for (const auto& kind : kinds().all()) {
    // The kinds of the demo have come before the node knew that it has no store.
    if (auto checked = kinds().check_store_for(kind->name, *kind->type); !checked.ok()) {
      return checked;
    }
    has_work_to_keep |= kind->type->state != nullptr || kind->options.workers > 0;
  }
  const ClusterStore::Options options =
      choose_store(config, has_work_to_keep, real_->seed, real_->directory);
  const ClusterStore& store = real_->store.emplace(options, real_->clock);
  if (!store.usable().ok()) {
    return explain_store_error(config, store.usable().error());
  }
  if (lacks_store(config) && options.where.empty()) {
    kinds().note_no_store();
  }
  core_->use_store(store.own(), store.tie(), store.memory());
  return {};
}

base::Result<void> Node::start_real() {
  if (auto opened = open_store(); !opened.ok()) {
    return opened;
  }
  Real& real = *real_;
  const base::BlockedSignals for_new_threads{!core_->config().handle_signals};
  real.thread = std::make_unique<ClusterThread>([this] { return core_->step(); }, real.clock);
  set_waker([thread = real.thread.get()] { thread->wake(); });
  core_->set_end_request(std::bind_front(&Real::request_end, &real));
  real.death_watch = watch_deaths(*core_);
  real.workers.start();
  real.keys.watch(*real.transport, system().timers(), real.clock);
  if (auto started = core_->start(); !started.ok()) {
    real.workers.stop();
    real.death_watch.reset();
    return started;
  }
  real.access->server = server_for_jobs(core_->config(), address());
  real.access->cluster = core_->config().cluster;
  real.access->keys = keys_for_jobs(core_->config());
  system().core().runs().set_access(real.access);
  real.watchdog = std::make_unique<actors::Watchdog>(
      system(), real.workers,
      actors::WatchdogOptions{
          .turn_max = turn_max,
          .name_of = [core = core_.get()](base::ActorId actor) { return core->name_of(actor); }});
  core_->set_watchdog(real.watchdog.get());
  core_->set_workers({real.workers.workers(),
                      [&real] { return real.watchdog->turns(); },
                      [&real] { return real.workers.load(); }});
  link_to_witness(*core_, real.keys, *real.death_watch);
  core_->set_ignored_keys([&keys = real.keys] { return keys.ignored(); });
  core_->set_build(build_id(core_->config().plugins));
  export_spans(system(),
               {.url = core_->config().otlp,
                .trace_ratio = core_->config().trace_ratio,
                .resource = {{"service.name", core_->config().cluster},
                             {"service.instance.id", id().name}}},
               real.seed);
  real.thread->start();
  real.seeds = std::make_unique<SeedWatcher>(
      core_->config().seeds, system().timers(), real.clock,
      [core = core_.get()](std::vector<std::string> seeds) { core->set_seeds(std::move(seeds)); });
  real.seeds->start();
  real.finder = real.store->find_database(
      [core = core_.get()](const base::Result<registry::StoreId>& id) { core->set_store(id); });
  if (!core_->config().http.empty()) {
    real.http = make_gateway(*core_, real.keys);
    if (auto started = real.http->start(); !started.ok()) {
      real.stop(*core_);
      return started;
    }
  }
  base::log(LogLevel::info, "node", "{} listens on {}; other nodes connect to {}", id().text(),
            core_->config().listen, address());
  log_bound_of_memory(real.memory.get(), core_->config());
  if (!is_library_optimised()) {
    // Not a warning: the demo and the tutorial use such a build on purpose.
    base::log(LogLevel::info, "node",
              "Troupe was compiled without optimisation, so this node is slow; to measure or "
              "deploy, use ./bootstrap build or -DCMAKE_BUILD_TYPE=Release");
  }
  real.is_running.store(true, std::memory_order_release);
  return {};
}

int Node::run() {
  const bool handles_signals = core_->config().handle_signals;
  if (real_ && handles_signals) {
    real_->catch_signals();  // before start(), so that no signal is lost
  }
  if (auto started = start(); !started.ok()) {
    return report_failed_start(started.error());
  }
  if (real_ == nullptr) {
    throw std::logic_error{"run() cannot wait for a simulated node: use Cluster::run_for()"};
  }
  real_->is_program = true;
  if (handles_signals) {
    real_->catch_signals().wait();
  } else {
    const auto drain = std::make_shared<std::promise<void>>();
    when_left([drain] { drain->set_value(); });
    drain->get_future().wait();
    real_->request_end("drained");
  }
  if (const std::optional<Error> refusal = core_->refusal()) {
    end(false);
    return report_failed_start(*refusal);
  }
  if (const auto reason = real_->requested_end()) {
    base::log(LogLevel::info, "node", "ending: {}", *reason);
    end(false);
  } else {
    base::log(LogLevel::info, "node", "asked to stop; leaving the cluster");
    end(true);
  }
  const auto left = core_->departure();
  return left && left->lost == 0 && !real_->has_left_actors ? 0 : 2;
}

/// Ends the node once. Other callers wait until it is done.
void Node::end(bool leaves) {
  if (!real_->is_running.load(std::memory_order_acquire)) {
    return;
  }
  std::call_once(real_->ending, [&] {
    if (leaves) {
      const auto left = std::make_shared<std::promise<void>>();
      core_->leave([left](const control::DrainReply&) { left->set_value(); });
      // The core gives up by itself after the drain timeout.
      (void)left->get_future().wait_for(core_->config().drain_timeout + std::chrono::seconds{5});
    }
    has_ended_.store(true, std::memory_order_release);
    real_->stop(*core_);
  });
}

control::DrainReply Node::leave() {
  if (real_ == nullptr) {
    throw std::logic_error{"leave() cannot wait for a simulated node: use Cluster::drain()"};
  }
  if (real_->workers.is_current()) {
    // It would wait for its own thread, and its result would say that nothing was lost.
    if (!has_left()) {
      throw std::logic_error{"leave() cannot wait in a handler or a callback: call begin_leave() there"};
    }
  } else if (real_->is_running.load(std::memory_order_acquire) && !real_->thread->is_current()) {
    end(true);
  }
  return core_->departure().value_or(control::DrainReply{.node = id().name});
}

void Node::begin_leave() {
  core_->leave([core = core_.get()](const control::DrainReply&) { core->request_end("drained"); });
}

bool Node::has_left() const {
  return core_->departure().has_value();
}

void Node::when_left(std::function<void()> wake) {
  core_->when_left(std::move(wake));
}

base::Result<void> Node::wait_until_ready(base::WaitTime timeout) {
  if (auto started = start(); !started.ok()) {
    return started;
  }
  if (actors::Simulation* const simulation = actors::Simulation::of(system().core())) {
    const auto is_over = [this] { return core_->wait_ready({}); };
    auto waited = simulation->wait(system().core(), "wait_until_ready()", is_over, timeout);
    if (waited.ok() || waited.error().code != Errc::timed_out) {
      return waited;  // this node may be gone
    }
    return Error{Errc::timed_out, health().reason};
  }
  if (!core_->wait_ready(timeout)) {
    return core_->refusal().value_or(Error{Errc::timed_out, health().reason});
  }
  return {};
}

bool Node::wait_for_nodes(std::size_t count, base::WaitTime timeout) {
  if (!start().ok()) {
    return false;
  }
  actors::Simulation* const simulation = actors::Simulation::of(system().core());
  if (simulation == nullptr) {
    return core_->wait_for_nodes(count, timeout);
  }
  const auto is_over = [this, count] { return core_->wait_for_nodes(count, {}); };
  const auto waited = simulation->wait(system().core(), "wait_for_nodes()", is_over, timeout);
  if (!waited.ok() && waited.error().code == Errc::refused) {
    throw std::logic_error{waited.error().context};  // the result has no room for a cause
  }
  return waited.ok();
}

std::vector<actors::Member> Node::members() const {
  std::vector<actors::Member> members;
  for (const registry::Member& member : core_->members()) {
    if (registry::is_live(member)) {
      members.push_back(public_member(member));
    }
  }
  return members;
}

namespace {

/// What self() returns in a named actor of this node, so that all references to it are equal.
actors::AnyRef self_of(actors::ActorSystem& system, base::ActorId actor, const std::string& name) {
  // From then on the actor tells such references of its stop. It may have stopped before.
  system.run_in_turn(actor, [] { (void)actors::Activation::current().lasting_ref(); });
  const actors::AnyRef by_number = system.ref_of(actor);
  if (!by_number || by_number.sink()->prospect(actor) != base::Outcome::accepted) {
    return by_number;
  }
  actors::SystemCore& core = system.core();
  return core.activations().ref(*by_number.sink(), {core.node(), actor, name}, *core.resolver());
}

}  // namespace

base::Result<actors::AnyRef> Node::spawn_named(const actors::ActorType& type,
                                               actors::ActorFactory factory,
                                               actors::SpawnOptions options, bool may_respawn) {
  if (auto checked = actors::check_spawn(options); !checked.ok()) {
    return checked.error();
  }
  if (options.name.empty()) {
    if (auto started = start(); !started.ok()) {
      return started.error();
    }
    return system().spawn_any(type, std::move(factory), std::move(options), nullptr);
  }
  actors::Simulation* const simulation = actors::Simulation::of(system().core());
  constexpr std::string_view what = "spawn() with a name";
  // Before the claim, which would start the actor although this call has failed.
  if (std::string why = simulation != nullptr ? simulation->why_no_wait(what) : ""; !why.empty()) {
    return Error{Errc::refused, std::move(why)};
  }
  if (real_ && type.state != nullptr) {
    real_->spawns_stored = true;
  }
  if (auto ready = wait_until_ready(start_timeout); !ready.ok()) {
    return ready.error();
  }
  if (auto checked = kinds().check_store_for(options.name, type); !checked.ok()) {
    return checked.error();
  }
  const std::string name = options.name;
  const auto done = std::make_shared<std::promise<base::Result<control::NameRow>>>();
  auto answer = done->get_future();
  const auto has_answer = [&answer](base::Duration timeout) {
    return answer.wait_for(timeout) == std::future_status::ready;
  };
  const EnumRegistry::Done claim = [core = core_.get(), may_respawn, done,
                                    own = OwnActor{&type, std::move(factory), std::move(options)}](
                                       const base::Result<void>& recorded) {
    if (recorded.ok()) {
      core->hosting().spawn(own, may_respawn,
                            [done](auto result) { done->set_value(std::move(result)); });
    } else {
      done->set_value(recorded.error());
    }
  };
  core_->loop().post([core = core_.get(), name, &type, claim] {
    core->enums().add_spawned(name, type, claim);
  });
  const base::Duration limit = Claims::grant_wait_max + std::chrono::seconds{5};
  if (simulation != nullptr) {
    const auto is_over = [&has_answer] { return has_answer({}); };
    if (auto waited = simulation->wait(system().core(), what, is_over, limit); !waited.ok()) {
      return waited.error();  // this node may be gone
    }
  }
  if (!has_answer(limit)) {
    return Error{Errc::timed_out, "the node did not start '" + name + "' in time"};
  }
  const base::Result<control::NameRow> result = answer.get();
  if (!result.ok()) {
    return result.error();
  }
  return result->node == id().name ? self_of(system(), {result->actor}, name)
                                   : find_any(name);  // this node leaves
}

void Node::start_or_log() {
  if (is_started_.load(std::memory_order_acquire) && !has_ended_.load(std::memory_order_relaxed)) {
    return;
  }
  const bool starts_by_itself = real_ || (idle_ && core_->config().check_states > 0);
  // A real node would start now. So each later host() would come too late there.
  if (actors::Simulation::of(system().core()) != nullptr) {
    kinds().note_announced();
  }
  if (const auto started = starts_by_itself ? start() : base::Result<void>{}; !started.ok()) {
    base::log(LogLevel::error, "node", "cannot start: {}", started.error().text());
  }
}

actors::AnyRef Node::find_any(const std::string& name) {
  start_or_log();
  return core_->names().ref(name);
}

base::Outcome Node::publish_any(const std::string& topic, actors::Envelope&& message) {
  start_or_log();
  if (const std::string rule = actors::broken_topic_rule(topic); !rule.empty()) {
    base::log(LogLevel::error, "node", "nothing is published: {}", rule);
    system().core().reject(message, base::Outcome::refused);
    return base::Outcome::refused;
  }
  return core_->topics().publish(topic, std::move(message));
}

actors::Send Node::publish_any_when_room(const std::string& topic, actors::Envelope&& message,
                                         base::Duration timeout) {
  start_or_log();
  return actors::broken_topic_rule(topic).empty()
             ? core_->topics().publish(topic, std::move(message), timeout)
             : actors::Send{publish_any(topic, std::move(message))};
}

void Node::subscribe_any(const std::string& topic, actors::Subscription subscription) {
  core_->topics().subscribe(topic, std::move(subscription));
}

void Node::unsubscribe_any(const std::string& topic, const actors::Subscription& subscription) {
  core_->topics().unsubscribe(topic, subscription);
}

actors::AnyRef Node::find_as(const std::string& name, const Expected& as) {
  if (actors::AnyRef found = core_->names().known_ref(name)) {
    start_or_log();
    return found;
  }
  core_->hosting().check_class(name, as);  // once a name, because it takes a while
  return find_any(name);
}

void Node::start_any(const std::string& name) {
  give_command(Order::start, name, nullptr);
}

void Node::stop(const std::string& name) {
  give_command(Order::stop, name, nullptr);
}

void Node::give_command(Order order, const std::string& name, std::function<void()> recorded) {
  if (order == Order::start) {
    start_or_log();
  }
  core_->hosting().give_command(order, name, std::move(recorded));
}

std::string Node::key_of(const std::string& name) const {
  std::string kind = core_->hosting().host_of(name);
  if (const auto own = kind.empty() ? core_->kinds().host_of(name) : nullptr) {
    kind = own->name;  // the node has not joined yet
  }
  return std::string{registry::key_of(name, kind)};
}

std::optional<bool> Node::hosts_message(const std::string& name, std::uint32_t type_id) const {
  if (core_->names().understands(name, type_id)) {
    return true;
  }
  const auto kind = core_->kinds().find(core_->hosting().host_of(name));
  if (kind != nullptr && kind->type->understands(type_id)) {
    core_->names().note_understood(name, type_id);
  }
  return kind != nullptr ? std::optional{kind->type->understands(type_id)} : std::nullopt;
}

actors::AnyRef Node::control() {
  return core_->names().ref(control::actor_name);
}
const base::NodeId& Node::id() const {
  return core_->system().node();
}
std::string Node::address() const {
  return core_->address();
}
bool Node::is_ready() const {
  return core_->is_member();
}
control::HealthReply Node::health() const {
  return core_->health();
}
actors::ActorSystem& Node::system() {
  return core_->system();
}
std::string Node::metrics() const {
  return metrics_text(core_->metrics_snapshot());
}
base::TimePoint Node::step() {
  return core_->step();
}

void Node::set_waker(std::function<void()> waker) {
  if (!waker) {
    throw std::invalid_argument{"set_waker() needs a function"};
  }
  core_->loop().set_waker(waker);
  system().timers().set_waker([waker](base::TimePoint) { waker(); });
}

void Node::leave(std::function<void(control::DrainReply)> done) {
  core_->leave([&errands = system().core().errands(), done = std::move(done)](const auto& reply) {
    errands.run([done, reply] { done(reply); });
  });
}

}  // namespace troupe::node
