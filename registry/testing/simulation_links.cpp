#include <algorithm>
#include <utility>

#include "registry/testing/simulation.hpp"

namespace troupe::registry::testing {

using base::Duration;
using base::NodeId;

// ---- Links -------------------------------------------------------------------------------------

void Simulation::wall(const std::string& a, const std::string& b, Duration time, bool one_way) {
  if (one_way) {
    slow_[{a, b}] = now_ + time;
    return;
  }
  walls_[std::minmax(a, b)] = now_ + time;
  Node& one = nodes_.at(a);
  Node& two = nodes_.at(b);
  if (unlink(one.id, two.id)) {
    report_down(one, two.id, 3000);
    report_down(two, one.id, 3000);
  }
}

void Simulation::report_down(Node& node, const NodeId& peer, int delay_max_ms) {
  if (node.alive) {
    at_node(delay(delay_max_ms), node, [this, &node, peer] {
      if (!links_.contains({node.id, peer})) {
        carry_out(node, node.cluster->on_link_down(peer, clock(node)));
      }
    });
  }
}

void Simulation::partition(const std::vector<std::set<std::string>>& sides) {
  for (auto a = nodes_.begin(); a != nodes_.end(); ++a) {
    for (auto b = std::next(a); b != nodes_.end(); ++b) {
      if (std::none_of(sides.begin(), sides.end(), [&](const std::set<std::string>& side) {
            return side.contains(a->first) && side.contains(b->first);
          })) {
        wall(a->first, b->first, std::chrono::hours{1});
      }
    }
  }
}

bool Simulation::is_cut(const std::string& a, const std::string& b) const {
  const auto wall = walls_.find(std::minmax(a, b));
  return wall != walls_.end() && wall->second > now_;
}

bool Simulation::holds_dead(const Node& node, const NodeId& id) {
  return std::ranges::any_of(node.cluster->members(), [&](const Member& member) {
    return member.id.name == id.name &&
           (member.id.incarnation > id.incarnation ||
            (member.id == id && !is_live(member) && member.state != MemberState::joining));
  });
}

void Simulation::refuse(Node& to, const Node& by) {
  if (!to.alive || is_cut(to.id.name, by.id.name)) {
    return;
  }
  std::uint64_t known = 0;
  for (const Member& member : by.cluster->members()) {
    known = member.id.name == to.id.name ? member.id.incarnation : known;
  }
  at_node(delay(5), to, [this, &to, known, from = address(by.id.name)] {
    carry_out(to, to.cluster->on_stale(from, known, clock(to)));
  });
}

void Simulation::dial(Node& from, const std::string& to_address) {
  const auto target =
      std::ranges::find(nodes_, to_address, [this](const auto& at) { return address(at.first); });
  if (target == nodes_.end() || &target->second == &from) {
    return;
  }
  Node& to = target->second;
  at(delay(10), [this, &from, &to, from_id = from.id] {
    if (!from.alive || from.id != from_id || !to.alive || from.frozen_until > now_ ||
        to.frozen_until > now_ || links_.contains({from.id, to.id}) ||
        is_cut(from.id.name, to.id.name)) {
      return;
    }
    if (holds_dead(to, from.id)) {
      refuse(from, to);
      return;
    }
    if (holds_dead(from, to.id)) {
      return;
    }
    const std::uint64_t session = next_session_++;
    links_[{from.id, to.id}] = {session, now_};
    links_[{to.id, from.id}] = {session, now_};
    for (const auto& [node, peer] : {std::pair{&from, &to}, std::pair{&to, &from}}) {
      at_node(Duration{0}, *node, [this, node = node, id = peer->id, session] {
        const auto link = links_.find({node->id, id});
        if (link != links_.end() && link->second.session == session) {
          carry_out(*node, node->cluster->on_link_up(id, address(id.name), clock(*node)));
        }
      });
    }
  });
}

void Simulation::send(Node& from, Send message) {
  const auto link = links_.find({from.id, message.to});
  if (link == links_.end()) {
    return;
  }
  const std::uint64_t session = link->second.session;
  base::TimePoint& last = link->second.last_arrival;
  last = std::max(last, now_ + delay(random_.chance(0.02) ? 60 : 4));
  last = std::max(last, slow_[{from.id.name, message.to.name}]);
  Node& to = nodes_.at(message.to.name);
  at_node(last - now_, to, [this, &to, from_id = from.id, session, body = std::move(message.body)] {
    const auto back = links_.find({to.id, from_id});
    // Messages in flight are lost if a node crashes or a link is cut.
    if (back != links_.end() && back->second.session == session) {
      carry_out(to, to.cluster->on_message(from_id, body, clock(to)));
    }
  });
}

void Simulation::cut(Node& from, const NodeId& to, bool tell_both) {
  if (!unlink(from.id, to)) {
    return;
  }
  if (Node& other = nodes_.at(to.name); other.id == to) {
    report_down(other, from.id, 5);
    if (holds_dead(from, to)) {
      refuse(other, from);
    }
  }
  if (tell_both) {
    report_down(from, to, 5);
  }
}

void Simulation::flap(const std::string& a, const std::string& b) {
  Node& one = nodes_.at(a);
  Node& two = nodes_.at(b);
  if (!one.alive || !two.alive || !links_.contains({one.id, two.id})) {
    return;
  }
  const Duration pause = delay(400);
  for (const auto& [node, peer] : {std::pair{&one, &two}, std::pair{&two, &one}}) {
    Link& link = links_.at({node->id, peer->id});
    link.last_arrival = std::max(link.last_arrival, now_ + pause);
    at_node(delay(2), *node, [this, node = node, id = peer->id] {
      carry_out(*node, node->cluster->on_link_lost(id, false, clock(*node)));
    });
    at_node(pause, *node, [this, node = node, id = peer->id] {
      if (links_.contains({node->id, id})) {
        carry_out(*node, node->cluster->on_link_up(id, address(id.name), clock(*node)));
      }
    });
  }
}

void Simulation::drop_link(const std::string& a, const std::string& b) {
  Node& one = nodes_.at(a);
  const Node& two = nodes_.at(b);
  if (one.alive && two.alive) {
    cut(one, two.id, true);
  }
}

}  // namespace troupe::registry::testing
