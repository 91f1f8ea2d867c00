#include "registry/testing/simulation.hpp"

#include <algorithm>
#include <utility>

namespace troupe::registry::testing {

using base::Duration;
using base::NodeId;
using std::chrono::milliseconds;
using std::chrono::seconds;

Simulation::Simulation(std::uint64_t seed, ClusterOptions options, World world)
    : random_(seed), options_(std::move(options)), world_(world) {}

// ---- Time --------------------------------------------------------------------------------------

Duration Simulation::delay(int max_ms) {
  return std::chrono::microseconds{50 + random_.below(static_cast<std::uint64_t>(max_ms) * 1000)};
}

void Simulation::at(Duration in, std::function<void()> run) {
  jobs_[{now_ + in, ++order_}] = {nullptr, {}, std::move(run)};
}

void Simulation::at_node(Duration in, const Node& node, std::function<void()> run) {
  jobs_[{now_ + in, ++order_}] = {&node, node.id, std::move(run)};
}

void Simulation::run_for(Duration time) {
  const base::TimePoint end = now_ + time;
  while (!jobs_.empty() && jobs_.begin()->first.first <= end) {
    auto job = jobs_.extract(jobs_.begin());
    now_ = std::max(now_, job.key().first);
    const Node* const node = job.mapped().node;
    if (node != nullptr && (!node->alive || node->id != job.mapped().life)) {
      continue;
    }
    if (node != nullptr && node->frozen_until > now_) {
      job.key().first = node->frozen_until;  // keeps its order
      jobs_.insert(std::move(job));
      continue;
    }
    ++steps_;
    job.mapped().run();
    check_holders();
  }
  now_ = end;
}

base::TimePoint Simulation::clock(const Node& node) const {
  const auto time = static_cast<double>(now_.time_since_epoch().count()) * node.rate;
  return base::TimePoint{Duration{static_cast<Duration::rep>(time)}};
}

void Simulation::schedule_tick(Node& node) {
  const std::uint64_t number = ++node.tick_number;
  const base::TimePoint next = node.cluster->next_tick();
  if (next == base::time_never) {
    return;
  }
  const Duration in =
      std::max<Duration>(next - clock(node), std::chrono::microseconds{10}) + delay(2);
  at_node(in, node, [this, &node, number] {
    if (node.tick_number == number) {
      carry_out(node, node.cluster->tick(clock(node)), true);
    }
  });
}

// ---- Nodes -------------------------------------------------------------------------------------

void Simulation::start_node(const std::string& name, const SelfDown& last_life) {
  Node& node = nodes_[name];
  if (node.alive) {
    return;
  }
  node.id = {name, next_incarnation_++};
  node.alive = true;
  node.frozen_until = {};
  node.rate = 1 + (static_cast<double>(random_.below(61)) - 30) / 1000;
  if (node.store.founded == 0) {
    node.store.founded = world_.has_own_stores ? node.id.incarnation : 1;
  }
  node.cancelled.clear();
  ClusterOptions options = options_;
  options.contacts = last_life.contacts;
  options.awaited = last_life.awaited;
  options.awaits_quick_store = last_life.awaits_quick_store;
  if (!world_.leases.empty()) {
    options.names = options.names.with_lease(world_.leases[random_.below(world_.leases.size())]);
  }
  node.cluster = std::make_unique<Cluster>(Self{.id = node.id,
                                                .address = address(name),
                                                .labels = {{"zone", name == "n1" ? "a" : "b"}},
                                                .hosts = {"counter", "other", "account/*"},
                                                .store = node.store},
                                           options, random_.split());
  carry_out(node, node.cluster->start(clock(node)), true);
}

void Simulation::crash(const std::string& name, bool silent) {
  Node& node = nodes_.at(name);
  if (!node.alive) {
    return;
  }
  say(node.id.text(), "crashes");
  node.alive = false;
  node.died_at = now_;
  while (!node.actors.empty()) {
    remove_actor(node, std::string{node.actors.begin()->first});
  }
  for (auto& entry : nodes_) {
    Node& other = entry.second;
    if (&other != &node && unlink(node.id, other.id) && !silent && other.alive) {
      at_node(delay(5), other, [this, &other, id = node.id] {
        carry_out(other, other.cluster->on_link_lost(id, true, clock(other)));
      });
    }
  }
}

void Simulation::freeze(const std::string& name, Duration time) {
  say(name, "freezes for " + std::to_string(time / milliseconds{1}) + " ms");
  nodes_.at(name).frozen_until = now_ + time;
}

void Simulation::leave(const std::string& name) {
  Node& node = nodes_.at(name);
  carry_out(node, node.cluster->leave(clock(node)));
}

Cluster& Simulation::cluster(const std::string& name) {
  return *nodes_.at(name).cluster;
}

bool Simulation::is_running(const std::string& name) const {
  const auto at = nodes_.find(name);
  return at != nodes_.end() && at->second.alive;
}

const std::vector<Event>& Simulation::events(const std::string& name) const {
  return nodes_.at(name).events;
}

bool Simulation::is_failed(const Node& node) const {
  return !node.alive || declared_dead_.contains(node.id) || node.frozen_until > now_;
}

// ---- The store ---------------------------------------------------------------------------------

void Simulation::cut_store(const std::string& name, Duration time) {
  nodes_.at(name).no_store_until = now_ + time;
}

StoreAnswer Simulation::apply(const NodeId& life, const StoreId& store, StoreRequest request) {
  std::erase_if(request.endings, [&](const Ending& ending) {
    const Node& other = nodes_.at(ending.life.name);
    // The kernel needs some milliseconds to free the lock of a process.
    const bool is_dead =
        (!other.alive || other.id != ending.life) && other.died_at + milliseconds{5} < now_;
    const bool is_near = world_.proves_death || ending.life.name == life.name;
    return ending.how == Ending::How::if_dead && !(is_dead && is_near);
  });
  StoreState& state = stores_.try_emplace(store, world_.rules).first->second;
  if (synced_at_ + seconds{1} < now_) {
    synced_at_ = now_;
    for (const auto& [id, each] : stores_) {
      on_disk_[id] = each.snapshot();
    }
  }
  longest_lease_ = std::max(longest_lease_, request.lease);
  state.apply(life, request);
  return state.answer(life, request);
}

void Simulation::cut_power() {
  // The store answers only when nobody can act on what it has lost.
  stop_store(world_.waits_for_leases ? options_.names.with_lease(longest_lease_).takeover_after
                                     : milliseconds{300});
  for (auto& [id, state] : stores_) {
    if (!state.restore(on_disk_[id])) {
      state = StoreState{world_.rules};
    }
    state.reboot(0);
  }
  ++power_cuts_;
  ended_.clear();  // names whose release was lost come back
}

void Simulation::ask_store(Node& node, const StoreRequest& request) {
  const auto is_late = [this] { return store_late_ && random_.chance(0.03); };
  const int copies = is_late() ? 2 : 1;
  for (int i = 0; i < copies; ++i) {
    at(is_late() ? delay(8000) : delay(3),
       [this, &node, id = node.id, store = node.store, request, is_late] {
         const base::TimePoint back =
             std::max(store_down_until_, node.id == id ? node.no_store_until : now_);
         if (back > now_) {
           if (random_.chance(0.5)) {  // it waits somewhere, and is written when nobody expects it
             at(back - now_ + delay(2000), [=, this] { (void)apply(id, store, request); });
           }
           return;
         }
         StoreAnswer answer = apply(id, store, request);
         if (node.id == id && node.alive && !is_late()) {
           at_node(delay(3), node, [this, &node, answer = std::move(answer), cuts = power_cuts_] {
             node.answered_at = clock(node);
             reads_lost_ = cuts != power_cuts_;
             carry_out(node, node.cluster->on_store(answer, clock(node)));
             reads_lost_ = false;
           });
         }
       });
  }
}

bool Simulation::may_act(const Node& node) const {
  if (!node.alive || node.frozen_until > now_) {
    return false;
  }
  const base::TimePoint until = world_.counts_from_sending
                                    ? node.cluster->acts_until()
                                    : node.answered_at + options_.names.lease;
  return !world_.checks_lease || clock(node) < until;
}

/// The promise of the registry: no two nodes may run one name at the same time.
void Simulation::check_holders() {
  for (const std::string& name : doubled_) {
    std::map<StoreId, const Node*> acting;
    for (const Node* node : runners_.at(name)) {
      if (!may_act(*node) || !problems_.empty()) {
        continue;
      }
      const auto [other, is_first] = acting.emplace(node->store, node);
      if (!is_first) {
        violated("'" + name + "' runs on " + other->second->id.text() + " and on " +
                 node->id.text());
      }
    }
  }
}

}  // namespace troupe::registry::testing
