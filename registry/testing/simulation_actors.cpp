#include <algorithm>
#include <cstdio>
#include <utility>

#include "registry/testing/simulation.hpp"

namespace troupe::registry::testing {

using base::NodeId;
using std::chrono::milliseconds;

namespace {
template <class... Handlers>
struct Overloaded : Handlers... {
  using Handlers::operator()...;
};
}  // namespace

// ---- What a node's program does ----------------------------------------------------------------

void Simulation::carry_out(Node& node, Effects effects, bool is_tick) {
  const NodeId id = node.id;
  traffic.messages += static_cast<double>(effects.sends.size());
  traffic.store_requests += effects.store ? 1 : 0;
  for (Send& message : effects.sends) {
    send(node, std::move(message));
  }
  for (const std::string& to : effects.connects) {
    dial(node, to);
  }
  if (effects.store) {
    node.store = node.cluster->store();
    ask_store(node, *effects.store);
  }
  for (const Event& event : effects.events) {
    node.events.push_back(event);
    if (node.alive && node.id == id) {
      on_event(node, event, is_tick);
    }
  }
  if (node.alive) {
    schedule_tick(node);
  }
}

void Simulation::on_event(Node& node, const Event& event, bool is_tick) {
  const auto say = [&](const std::string& what, const std::string& about) {
    this->say(node.id.text(), what + " " + about);
  };
  std::visit(
      Overloaded{
          [&](const Ready&) {
            formed_ += is_tick ? 1 : 0;
            say("ready", is_tick ? "alone" : "");
          },
          [&](const MemberUp& e) { say("up", e.member.id.text()); },
          [&](const MemberSuspect& e) { say("suspects", e.member.id.text()); },
          [&](const MemberAlive& e) { say("alive", e.member.id.text()); },
          [&](const MemberDown& e) {
            say("down", e.member.id.text() + " " + e.reason);
            declared_dead_.insert(e.member.id);
            cut(node, e.member.id, false);
          },
          [&](const MemberLeft& e) {
            say("left", e.member.id.text());
            cut(node, e.member.id, false);
          },
          [&](const SelfDown& e) {
            say("self down", e.reason);
            crash(node.id.name, false);
            at(delay(300), [this, name = node.id.name, e] { start_node(name, e); });
          },
          [&](const StartHere& e) {
            say("start", e.record.name + " " + std::to_string(e.record.epoch) + " claim " +
                             e.record.claim.requester.text() + " " +
                             std::to_string(e.record.claim.number));
            start_actor(node, e.record);
          },
          [&](const StopHere& e) {
            say("stop", e.name + " " + std::to_string(e.epoch) + " " + e.reason);
            stop_actor(node, e);
          },
          [&](const NameReleased& e) {
            if (e.record.state == NameState::released && !reads_lost_) {
              ended_[e.record.claim].insert(node.id);
            }
          },
          [&](const ClaimDone& e) {
            if (!claims_done_.emplace(e.token, e.result).second) {
              violated("claim " + std::to_string(e.token) + " was answered twice");
            }
            say("claim done", e.result ? e.result.value().name : e.result.error().text());
            if (e.result && e.result.value().holder == node.id &&
                e.result.value().state == NameState::bound && e.result.value().kind.empty()) {
              const Record& record = e.result.value();
              run_actor(node, record.name, {record.epoch, record.actor});
            }
          },
          [&](const Drained&) {
            say("drained", "");
            if (!node.actors.empty()) {
              violated(node.id.text() + " is drained and still runs " + node.actors.begin()->first);
            }
            carry_out(node, node.cluster->depart(clock(node)));
            at_node(milliseconds{50}, node, [&node, this] { crash(node.id.name, false); });
          },
          [](const auto&) {},
      },
      event);
}

void Simulation::start_actor(Node& node, const Record& record) {
  ++starts_;
  // A node that died could not tell the others. All other nodes must have.
  const auto saw_the_end = [&](const NodeId& id) {
    return !is_failed(nodes_.at(id.name)) && nodes_.at(id.name).id == id;
  };
  const auto ended = ended_.find(record.claim);
  if (!is_failed(node) && ended != ended_.end() &&
      std::any_of(ended->second.begin(), ended->second.end(), saw_the_end)) {
    violated("'" + record.name + "' was released and is started again, claim " +
             record.claim.requester.text() + " " + std::to_string(record.claim.number));
  }
  const bool fails = start_fails_ && random_.chance(0.05);
  at_node(delay(30), node, [this, &node, record, fails] {
    const auto cancelled = node.cancelled.find(record.name);
    if (cancelled != node.cancelled.end() && cancelled->second == record.epoch) {
      return;
    }
    if (fails) {
      carry_out(node, node.cluster->failed(record.name, record.epoch, "cannot", clock(node)));
      return;
    }
    const Node::Actor actor{record.epoch, {node.next_actor++}};
    run_actor(node, record.name, actor);
    carry_out(node, node.cluster->bound(record.name, record.epoch, actor.id, clock(node)));
  });
}

void Simulation::run_actor(Node& node, const std::string& name, Node::Actor actor) {
  std::uint64_t& last = epochs_[{node.store, name}];
  if (!is_failed(node) && may_act(node) && actor.epoch <= last) {
    violated("'" + name + "' starts with epoch " + std::to_string(actor.epoch) + " after " +
             std::to_string(last));
  }
  last = std::max(last, actor.epoch);
  node.actors[name] = actor;
  std::set<const Node*>& runners = runners_[name];
  runners.insert(&node);
  if (runners.size() > 1) {
    doubled_.insert(name);
  }
}

void Simulation::remove_actor(Node& node, const std::string& name) {
  node.actors.erase(name);
  std::set<const Node*>& runners = runners_[name];
  runners.erase(&node);
  if (runners.size() < 2) {
    doubled_.erase(name);
  }
}

void Simulation::stop_actor(Node& node, const StopHere& stop) {
  const auto running = node.actors.find(stop.name);
  if (running == node.actors.end() || running->second.epoch != stop.epoch) {
    node.cancelled[stop.name] = std::max(node.cancelled[stop.name], stop.epoch);
  }
  at_node(delay(20), node, [this, &node, stop] {
    const auto actor = node.actors.find(stop.name);
    if (actor != node.actors.end() && actor->second.epoch == stop.epoch) {
      remove_actor(node, stop.name);
    }
    carry_out(node, node.cluster->stopped(stop.name, stop.epoch, clock(node)));
  });
}

void Simulation::end_actor(const std::string& name) {
  for (auto& [node_name, node] : nodes_) {
    const auto actor = node.actors.find(name);
    if (node.alive && node.frozen_until <= now_ && actor != node.actors.end()) {
      const std::uint64_t epoch = actor->second.epoch;
      remove_actor(node, name);
      carry_out(node, node.cluster->stopped(name, epoch, clock(node)));
      return;
    }
  }
}

void Simulation::move_actor(const std::string& node_name, const std::string& name,
                            const std::string& to) {
  Node& node = nodes_.at(node_name);
  const std::uint64_t epoch = node.actors.at(name).epoch;
  remove_actor(node, name);
  carry_out(node, node.cluster->give_away(name, epoch, clock(node), {}, nodes_.at(to).id));
}

void Simulation::claim(const std::string& node_name, Claim claim) {
  Node& node = nodes_.at(node_name);
  claim.token = next_token_++;
  claims_.emplace(claim.token, node.id);
  say(node_name, "claims " + claim.name);
  carry_out(node, node.cluster->claim(std::move(claim), clock(node)));
}

void Simulation::keep(const std::string& node_name, Claim slot, const Keep& keep) {
  Node& node = nodes_.at(node_name);
  slot.token = next_token_++;
  claims_.emplace(slot.token, node.id);
  carry_out(node, node.cluster->keep(std::move(slot), keep, clock(node)));
}

void Simulation::withdraw(const std::string& node_name, const std::string& name) {
  Node& node = nodes_.at(node_name);
  const std::uint64_t token = next_token_++;
  claims_.emplace(token, node.id);
  say(node_name, "withdraws " + name);
  carry_out(node, node.cluster->withdraw(token, name, clock(node)));
}

std::vector<std::string> Simulation::holders(const std::string& name) const {
  std::vector<std::string> found;
  for (const auto& [node_name, node] : nodes_) {
    if (may_act(node) && node.actors.contains(name)) {
      found.push_back(node_name);
    }
  }
  return found;
}

void Simulation::violated(const std::string& what) {
  problems_.push_back(std::to_string(static_cast<double>(now_.time_since_epoch().count()) / 1e9) +
                      " s: " + what);
  say("VIOLATED", what);
}

void Simulation::say(const std::string& who, const std::string& what) const {
  if (trace) {
    const std::chrono::duration<double> time = now_.time_since_epoch();
    std::fprintf(stderr, "%.3f %s: %s\n", time.count(), who.c_str(), what.c_str());
  }
}

}  // namespace troupe::registry::testing
