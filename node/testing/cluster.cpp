#include "node/testing/cluster.hpp"

#include <algorithm>
#include <exception>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "actors/activation.hpp"
#include "actors/rules/name_rule.hpp"
#include "actors/scheduler/no_waiting.hpp"
#include "actors/system/simulation.hpp"
#include "actors/system/system_core.hpp"
#include "actors/testing/failure.hpp"
#include "actors/testing/own_process.hpp"
#include "actors/testing/post_mortem.hpp"
#include "actors/testing/unexpected_exceptions.hpp"
#include "node/node_core.hpp"
#include "node/testing/fault_injector.hpp"
#include "node/testing/recorder.hpp"
#include "node/testing/simulated_clients.hpp"
#include "node/testing/world.hpp"
#include "registry/slots.hpp"
#include "registry/tree.hpp"

namespace troupe::testing {

namespace {

using harness::Recorder;
using std::chrono::seconds;

constexpr const char* own_node_name = "test";
constexpr base::Duration drain_time_max = seconds{60};
constexpr base::Duration join_time_max = seconds{120};
/// In this time, the work that a restart has interrupted begins again.
constexpr base::Duration restart_pause = std::chrono::milliseconds{500};
/// Longer than a failover and the first retries after it.
constexpr base::Duration settling_time = seconds{30};
/// Leases end, nodes suspect each other, and actors are rebalanced only while time passes in steps.
constexpr base::Duration steps_after_fault = seconds{30};
/// Nodes are never idle, so only time can end a wait without a timeout that nothing else ends.
constexpr base::Duration endless_wait_max = std::chrono::minutes{10};

std::vector<std::string> names_of(std::size_t nodes) {
  std::vector<std::string> names;
  for (std::size_t i = 1; i <= nodes; ++i) {
    names.push_back("n" + std::to_string(i));
  }
  return names;
}

void simulate_own_process(node::Kind& kind) {
  detail::check_process_messages(kind.name, *kind.type);
  kind.shared_maker = nullptr;
  kind.prepare = [prepare = std::move(kind.prepare)](
                     base::ByteView args) -> base::Result<actors::ActorFactory> {
    auto factory = prepare(args);
    if (!factory.ok()) {
      return factory;
    }
    return detail::as_process_worker(std::move(factory).value());
  };
}

}  // namespace

/// Lets the waits of a test run its Cluster, and refuses what a real node would refuse.
class Cluster::Simulation final : public actors::Simulation {
 public:
  explicit Simulation(Cluster& cluster) : cluster_(cluster) {}

  /// For each node before it starts. Calls the test's function, which may be empty.
  void prepare(node::Node& node, const std::function<void(node::Node&)>& function) {
    add(node.system().core());
    node.kinds().set_isolation(&simulate_own_process);
    if (!function) {
      return;
    }
    is_preparing_ = true;
    try {
      function(node);
    } catch (...) {
      is_preparing_ = false;
      throw;
    }
    is_preparing_ = false;
    for (const auto& kind : node.kinds().all()) {
      hosted_.insert(kind->name);
    }
  }

  /// At the end of the test, when no host can come any more.
  void check_hosts_of_starts() {
    for (const auto& [name, is_by_parent] : started_) {
      if (!name.starts_with("system/") && registry::host_of(name, hosted_).empty()) {
        cluster_.unexpected_->note(
            "start()", actors::explain_unknown_name(name, {hosted_.begin(), hosted_.end()}));
      }
    }
  }

 private:
  void note_start(const std::string& name) override {
    const auto caller = actors::Activation::current();
    started_[name] = caller && registry::is_below(name, caller.status().name);
  }

  void note_refused_start(const std::string& name, const std::string& why) override {
    // A parent runs on while its children stop, and cannot know that it is stopped itself.
    const bool is_by_stopped_parent = started_[name] && why.contains("is stopped");
    if (on_exception && !is_by_stopped_parent) {
      cluster_.unexpected_->note("start()", why);
    }
  }

  bool run_until(const std::function<bool()>& is_over, base::Duration limit) override {
    return cluster_.run_until(is_over, limit == base::Duration::max() ? endless_wait_max : limit);
  }

  [[nodiscard]] bool has_faults() const override { return cluster_.faults_->is_aiming(); }
  [[nodiscard]] bool is_preparing() const override { return is_preparing_; }

  Cluster& cluster_;
  bool is_preparing_ = false;
  std::set<std::string, std::less<>> hosted_;  ///< by any node so far
  std::map<std::string, bool> started_;  ///< with whether an actor above it was the last caller
};

Cluster::Cluster(std::uint64_t seed, std::function<void(node::Node&)> prepare, std::size_t nodes)
    : Cluster(seed, std::move(prepare), Options{.nodes = nodes}) {}

Cluster::Cluster(std::uint64_t seed, std::function<void(node::Node&)> prepare,
                 const Options& options)
    : seed_(seed),
      simulation_(std::make_unique<Simulation>(*this)),
      world_(std::make_unique<harness::World>(
          seed, harness::WorldOptions{.seeds = names_of(options.nodes),
                                      .demo = false,
                                      .calendar = options.calendar,
                                      .may_roll = true})),
      recorder_(std::make_unique<Recorder>(*world_)),
      faults_(std::make_unique<harness::FaultInjector>(*world_, *recorder_)),
      prepare_(std::move(prepare)),
      unexpected_(std::make_unique<detail::UnexpectedExceptions>()),
      post_mortem_(std::make_unique<detail::PostMortem>(
          seed, [this] { return early_report_.empty() ? recorder_->report() : early_report_; })) {
  recorder_->on_handler = std::bind_front(&harness::FaultInjector::on_handler, faults_.get());
  world_->prepare = [this](node::Node& node) {
    const std::function<void(node::Node&)> nothing;
    const std::string& name = world_->acting_node();
    const auto earlier = unrolled_.find(name);
    const auto& chosen = earlier != unrolled_.end() ? earlier->second : prepare_;
    const bool hosts_nothing = has_own_node_ && name == own_node_name;
    simulation_->prepare(node, hosts_nothing ? nothing : chosen);
  };
  simulation_->on_exception = std::bind_front(&Cluster::note_exception, this);
  const Recorder::Listening listening{*recorder_};
  try {
    if (!world_->start_all()) {
      fail("the nodes do not form one cluster: " + world_->differences());
    }
  } catch (...) {
    simulation_->on_exception = nullptr;  // as in the destructor
    throw;
  }
}

Cluster::~Cluster() {
  simulation_->on_exception = nullptr;  // the nodes are killed after the members that it uses
  simulation_->check_hosts_of_starts();
  world_->check_ledgers();
  for (const std::string& problem : world_->problems()) {
    detail::report(problem);
  }
  if (const std::string thrown = unexpected_->take();
      !thrown.empty() && std::uncaught_exceptions() == 0) {
    detail::report(thrown + "\n" + detail::replay_text(seed_));
  }
}

void Cluster::fail(const std::string& what) const {
  throw Failure{what + "\n" + detail::replay_text(seed_)};
}

node::Node& Cluster::node(const std::string& name) {
  if (!is_running(name)) {
    fail("the node " + name + " does not run");
  }
  return world_->node(name);
}

bool Cluster::is_running(const std::string& name) const {
  return world_->is_running(name);
}

std::vector<std::string> Cluster::nodes() const {
  std::vector<std::string> names = world_->running();
  if (has_own_node_) {
    std::erase(names, own_node_name);
  }
  return names;
}

node::Node& Cluster::own_node() {
  if (!has_own_node_) {
    if (is_running(own_node_name)) {
      fail("find() and begin_faults() need the name 'test' for their node; give yours another one");
    }
    has_own_node_ = true;
    disturbed_at_ = world_->now();
    node::Node& own = world_->start(own_node_name);
    // Or batches and topics would live here, where no fault reaches them.
    own.core().cordon(true);
    const auto knows_the_others = [&] { return own.is_ready() || nodes().empty(); };
    if (!run_until(knows_the_others, join_time_max)) {
      fail("the test's node cannot join: " + own.health().reason + ". Call find() before a fault");
    }
  }
  return node(own_node_name);
}

void Cluster::check_reference(const actors::AnyRef& actor) {
  if (faults_->is_aiming() && actor &&
      (!actor.sink()->exists() || &actor.sink()->system() != &own_node().system().core())) {
    fail("this reference ends with its node, which the faults may kill: get it by cluster.find()");
  }
}

void Cluster::allow_exception(std::string text) {
  unexpected_->allow(std::move(text));
}

void Cluster::check_exceptions() {
  if (const std::string thrown = unexpected_->take(); !thrown.empty()) {
    fail(thrown);
  }
}

void Cluster::set_blocking_delays(const BlockingDelays& delays) {
  simulation_->set_blocking_delays(delays);
}

void Cluster::set_blocking_delays() {
  simulation_->set_blocking_delays(std::nullopt);
}

void Cluster::note_exception(actors::Activation actor, std::string_view text) {
  std::string thrower = "a callback";
  if (actor) {
    const std::optional<harness::HandlerRun> run = recorder_->thrower(actor);
    if (!run) {
      return;
    }
    // A node that was declared down kills its actors one by one. So the asks of the others fail,
    // and nothing that they do counts until it has joined again.
    const bool was_declared_down = actor.system().lease().life() != 1;
    if (was_declared_down && world_->is_staying(run->node) && !world_->node(run->node).is_ready()) {
      return;
    }
    thrower = run->text();
  }
  unexpected_->note(thrower, text);
  if (!unexpected_->empty() && early_report_.empty()) {
    early_report_ = recorder_->report();
  }
}

void Cluster::note_fault(const std::string& node, std::string_view text) {
  disturbed_at_ = world_->now();
  recorder_->note_fault(node, text);
}

void Cluster::await_one_cluster(const std::string& after) {
  if (!run_until([this] { return world_->has_converged(); }, join_time_max)) {
    fail("the nodes are not one cluster after " + after + ": " + world_->differences() +
         ". End your own faults first, with heal() and thaw()");
  }
}

void Cluster::begin_faults() {
  (void)own_node();
  faults_->begin_aiming(own_node_name);
}

void Cluster::end_faults(const std::function<void()>& check) {
  faults_->end_aiming();
  if (!run_until([this] { return faults_->is_calm(); }, drain_time_max)) {
    fail("a drained node does not end");
  }
  const auto settle = [&] {
    await_one_cluster("the faults");
    run_for(settling_time);
    check_exceptions();
    if (check) {
      check();
    }
  };
  if (check) {
    settle();
  }
  note_fault("", "end_faults() kills and restarts each node");
  for (const std::string& name : nodes()) {
    await_one_cluster("the faults");
    run_for(restart_pause);
    (void)run_until([&] { return !faults_->would_cost_second_attempt(name); }, settling_time);
    const Recorder::Listening listening{*recorder_};
    world_->crash(name);
    world_->start(name);
  }
  settle();
}

void Cluster::roll(std::function<void(node::Node&)> prepare, const std::function<void()>& between) {
  const bool has_faults = faults_->is_aiming();
  // As an operator does, who replaces a node only while the others are well.
  const auto calm_down = [this] {
    faults_->end_aiming();
    (void)run_until([this] { return faults_->is_calm(); }, drain_time_max);
    await_one_cluster("a step of roll()");
  };
  calm_down();
  simulation_->note_roll();
  for (const std::string& name : nodes()) {
    unrolled_.try_emplace(name, prepare_);
  }
  prepare_ = std::move(prepare);
  for (const std::string& name : nodes()) {
    calm_down();
    note_fault(name, "is drained, and starts with the next version");
    await_drain(name);
    unrolled_.erase(name);
    {
      const Recorder::Listening listening{*recorder_};
      world_->start(name);
    }
    await_one_cluster("a step of roll()");
    if (has_faults) {
      begin_faults();
    }
    if (between) {
      between();
    }
  }
}

void Cluster::start(const std::string& name) {
  if (name.empty()) {
    fail("start() needs the name of a node, such as n4");
  }
  if (is_running(name)) {
    fail("the node " + name + " runs already");
  }
  note_fault(name, "starts");
  const Recorder::Listening listening{*recorder_};
  world_->start(name);
}

void Cluster::kill(const std::string& name) {
  (void)node(name);
  if (actors::Activation::current()) {
    fail("a handler cannot kill a node, because all nodes run on its thread: let it set a flag, and "
         "call kill() after run_until() has seen that");
  }
  if (actors::NoWaiting::is_active()) {
    fail("a blocking function or a callback cannot kill a node, because a node's timers run it: let "
         "it set a flag, and call kill() after run_until() has seen that");
  }
  note_fault(name, "is killed");
  world_->crash(name);
}

void Cluster::drain(const std::string& name) {
  (void)node(name);
  note_fault(name, "is drained");
  await_drain(name);
}

void Cluster::await_drain(const std::string& name) {
  world_->leave(name);
  if (!run_until([&] { return !is_running(name); }, drain_time_max)) {
    fail("the node " + name + " does not end");
  }
}

void Cluster::freeze(const std::string& name) {
  (void)node(name);
  note_fault(name, "is frozen");
  world_->freeze(name);
}

void Cluster::thaw(const std::string& name) {
  (void)node(name);
  note_fault(name, "thaws");
  world_->thaw(name);
}

void Cluster::cut(const std::vector<std::string>& some) {
  for (const std::string& name : some) {
    (void)node(name);
    note_fault(name, "is cut off");
  }
  faults_->partition(some, true);
}

void Cluster::cut_store() {
  note_fault("", "the store is cut off");
  world_->names().down_until = base::time_never;
  world_->states().is_away = true;
}

void Cluster::heal() {
  note_fault("", "all cuts end");
  world_->network().heal();
  world_->names().down_until = {};
  world_->states().is_away = false;
}

void Cluster::run_for(base::Duration time) {
  (void)run_until([] { return false; }, time);
}

bool Cluster::run_until(const std::function<bool()>& condition, base::WaitTime limit) {
  const base::TimePoint end = base::later(world_->now(), limit);
  while (!condition()) {
    if (world_->now() >= end) {
      return false;
    }
    step(end, false);
  }
  return true;
}

void Cluster::advance(base::Duration time) {
  const base::TimePoint end = base::later(world_->now(), time);
  while (world_->now() < end) {
    disturbed_at_ = faults_->is_calm() ? disturbed_at_ : world_->now();
    const base::TimePoint before = world_->now();
    step(end, before >= disturbed_at_ + steps_after_fault);
    if (world_->now() > before + seconds{1}) {
      recorder_->note_jump();
    }
  }
}

void Cluster::step(base::TimePoint end, bool may_jump) {
  {
    const Recorder::Listening listening{*recorder_};
    faults_->act();
    world_->step(std::min(end, faults_->next_due()), may_jump);
  }
  if (clients_) {
    clients_->call_back();
  }
  if (const std::string refusal = world_->take_refusal(); !refusal.empty()) {
    fail(refusal);
  }
}

base::WallTime Cluster::wall_now() const {
  return world_->wall_now();
}

std::shared_ptr<clients::Connection> Cluster::connect_client() {
  if (!clients_) {
    clients_ = std::make_unique<harness::SimulatedClients>(
        *world_, [this](const auto& condition, auto limit) { (void)run_until(condition, limit); });
  }
  return clients_->connect();
}

base::Random& Cluster::random() {
  return world_->random();
}

}  // namespace troupe::testing
