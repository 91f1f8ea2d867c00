#include "node/testing/cluster.hpp"

#include <algorithm>
#include <utility>

#include "actors/testing/failure.hpp"
#include "node/testing/simulated_clients.hpp"
#include "node/testing/world.hpp"

namespace troupe::testing {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// How long the seed lets a fault last.
constexpr base::Duration fault_time_max = seconds{5};
constexpr base::Duration drain_time_max = seconds{60};

std::vector<std::string> names_of(std::size_t nodes) {
  std::vector<std::string> names;
  for (std::size_t i = 1; i <= nodes; ++i) {
    names.push_back("n" + std::to_string(i));
  }
  return names;
}

}  // namespace

Cluster::Cluster(std::uint64_t seed, std::function<void(node::Node&)> prepare, std::size_t nodes)
    : seed_(seed),
      world_(std::make_unique<harness::World>(
          seed, harness::WorldOptions{.seeds = names_of(nodes), .demo = false})) {
  world_->prepare = std::move(prepare);
  if (!world_->start_all()) {
    fail("the nodes do not form one cluster: " + world_->differences());
  }
}

Cluster::~Cluster() {
  world_->check_ledgers();
  for (const std::string& problem : world_->problems()) {
    detail::report(problem);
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
  return world_->running();
}

void Cluster::start(const std::string& name) {
  if (name.empty()) {
    fail("start() needs the name of a node, such as n4");
  }
  if (is_running(name)) {
    fail("the node " + name + " runs already");
  }
  world_->start(name);
}

void Cluster::kill(const std::string& name) {
  (void)node(name);
  world_->crash(name);
}

void Cluster::drain(const std::string& name) {
  (void)node(name);
  world_->leave(name);
  if (!run_until([&] { return !is_running(name); }, drain_time_max)) {
    fail("the node " + name + " does not end");
  }
}

void Cluster::freeze(const std::string& name) {
  (void)node(name);
  world_->freeze(name);
}

void Cluster::thaw(const std::string& name) {
  (void)node(name);
  world_->thaw(name);
}

void Cluster::cut(const std::vector<std::string>& some) {
  partition(some, true);
}

void Cluster::heal() {
  world_->network().heal();
}

void Cluster::partition(const std::vector<std::string>& some, bool is_cut) {
  for (const std::string& inside : some) {
    for (const std::string& other : nodes()) {
      if (std::ranges::find(some, other) != some.end()) {
        continue;
      }
      const std::string here = world_->address(inside);
      const std::string there = world_->address(other);
      if (is_cut) {
        world_->network().partition(here, there, transport::Direction::both);
      } else {
        world_->network().heal(here, there);
      }
    }
  }
}

void Cluster::disturb() {
  std::vector<std::string> victims;
  for (const std::string& name : nodes()) {
    if (name != "n1" && world_->is_staying(name)) {
      victims.push_back(name);
    }
  }
  if (victims.empty() || !victim_.empty()) {
    return;
  }
  victim_ = victims[random().below(victims.size())];
  switch (random().below(4)) {
    case 0: kill(victim_); break;
    case 1: freeze(victim_); break;
    case 2: partition({victim_}, true); break;
    default: world_->leave(victim_); break;
  }
  repair_time_ = world_->now() + milliseconds{random().below(fault_time_max / milliseconds{1})};
}

void Cluster::repair() {
  if (world_->now() < repair_time_ || (is_running(victim_) && !world_->is_staying(victim_))) {
    return;  // a node that leaves needs its time
  }
  if (is_running(victim_)) {
    world_->thaw(victim_);
    partition({victim_}, false);
  } else {
    world_->start(victim_);
  }
  victim_.clear();
  repair_time_ = base::time_never;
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
    if (!victim_.empty()) {
      repair();
    }
    world_->step(std::min(end, std::max(repair_time_, world_->now() + milliseconds{1})));
    if (clients_) {
      clients_->call_back();
    }
  }
  return true;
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
