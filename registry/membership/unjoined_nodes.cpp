#include "registry/membership/unjoined_nodes.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.hpp"
#include "base/ids.hpp"
#include "registry/member.hpp"
#include "registry/options.hpp"
#include "registry/store.hpp"
#include "registry/unjoined_node.hpp"

namespace troupe::registry {

namespace {

/// Each node renews at least this often, whatever its lease is.
constexpr base::Duration renewal_gap_max = std::chrono::seconds{1};
/// By then a waiting node has tried the addresses of the members itself.
constexpr base::Duration call_back_after = std::chrono::seconds{2};

}  // namespace

void UnjoinedNodes::Side::add(const base::NodeId& node) {
  if (nodes++ == 0 || is_older(node, oldest)) {
    oldest = node;
  }
}

bool UnjoinedNodes::Side::beats(const Side& other) const {
  return nodes != other.nodes ? nodes > other.nodes : is_older(oldest, other.oldest);
}

bool UnjoinedNodes::Side::outranks_lone(const base::NodeId& node) const {
  return nodes >= outvoting_min || (nodes > 1 && is_older(oldest, node));
}

bool UnjoinedNodes::Watched::is_running() const {
  return has_renewed && !is_gone && quiet < 3 * renewal_gap_max;
}

void UnjoinedNodes::on_answer(const StoreAnswer& answer, const ReachabilityOf& reachability_of,
                              Now now) {
  if (std::exchange(boot_, answer.boot) != answer.boot) {
    // The store went back, so a count that differs is no sign of life.
    nodes_.clear();
    answers_ = 0;
  }
  const base::Duration gap = answers_++ == 0 ? base::Duration{} : now - answered_at_;
  answered_at_ = now;
  // While the store was slow or away, the other nodes could not renew either.
  const base::Duration passed = std::min(gap, renewal_gap_max);
  calm_ += passed;
  bool is_occupied = false;
  for (auto& [id, node] : nodes_) {
    node.quiet += passed;
    node.time_linked += passed;
    node.watched_since = gap > 2 * renewal_gap_max ? now : node.watched_since;
    node.apart += node.is_running() ? passed : base::Duration{};
    is_occupied = is_occupied || (node.is_running() && !node.waits);
  }
  occupied_ += is_occupied ? passed : base::Duration{};
  for (const Life& life : answer.waiting) {
    note(life, true, now);
  }
  for (const Life& life : answer.lives) {
    note(life, false, now);
  }
  // A snapshot of the store lacks the waiting nodes, until they report again.
  std::erase_if(nodes_, [this](const auto& at) {
    return at.second.answer != answers_ && !(at.second.waits && at.second.is_running());
  });
  for (auto& [id, node] : nodes_) {
    node.is_gone = node.is_gone || std::ranges::count(answer.gone, id) != 0;
    const Reachability before = std::exchange(node.reachability, reachability_of(id));
    node.time_linked = node.reachability > before ? base::Duration{} : node.time_linked;
    node.apart = node.reachability == Reachability::reached ? base::Duration{} : node.apart;
  }
}

void UnjoinedNodes::note(const Life& life, bool waits, Now now) {
  if (life.id == self_) {
    return;
  }
  const auto [at, is_new] = nodes_.try_emplace(life.id, Watched{.watched_since = now});
  Watched& node = at->second;
  node.answer = answers_;
  // An incarnation that has begun since the last answer has written to this very store.
  const bool has_renewed =
      is_new ? answers_ > 1 && !waits : life.renewals != node.life.renewals || waits != node.waits;
  if (node.waits && !waits) {
    // It may have joined this very cluster, and the news of that is on its way.
    node.apart = std::min(node.apart, split_after_ - renewal_gap_max / 2);
  }
  if (is_new || has_renewed) {
    node.life = life;
    node.waits = waits;
  }
  if (has_renewed) {
    node.has_renewed = true;
    node.quiet = {};
    calm_ = waits ? calm_ : base::Duration{};
  }
}

void UnjoinedNodes::on_ready() {
  for (auto& [id, node] : nodes_) {
    node.apart = {};
  }
}

bool UnjoinedNodes::may_run(const Watched& node) const {
  if (node.waits || node.is_gone) {
    return false;
  }
  if (node.has_renewed) {
    return node.is_running() || node.quiet < node.life.lease;
  }
  // A node that is alone on its store starts at once, also where no lock proves that its last
  // process has ended. If that does run, the two merge, or one gives way.
  const Presence& presence = node.life.presence;
  const bool is_predecessor =
      node.life.id.name == self_.name && (presence.address == address_ || presence.address.empty());
  return !is_predecessor && !presence.is_leaving && node.quiet < 2 * renewal_gap_max;
}

bool UnjoinedNodes::is_lasting(const Watched& node) const {
  // A longer lease forgives a member a longer silence.
  const base::Duration more = node.reachability == Reachability::silent
                                  ? node.life.lease - lease_default
                                  : base::Duration{};
  return node.is_running() && node.apart >= split_after_ + std::max(more, base::Duration{});
}

bool UnjoinedNodes::is_store_free() const {
  // A node that was kept outside may be set up wrongly. It must not seize the store while the
  // right ones restart.
  return calm_ >= std::min(occupied_, split_after_) &&
         std::ranges::none_of(nodes_, [this](const auto& at) { return may_run(at.second); });
}

bool UnjoinedNodes::are_outnumbered_by(std::size_t nodes) const {
  std::size_t running = 0;
  for (const auto& [id, node] : nodes_) {
    if (may_run(node) && node.life.presence.members == 0) {
      return false;  // it would never give way, so the store would have two ready clusters
    }
    running += may_run(node) ? 1 : 0;
  }
  return nodes > std::max<std::size_t>(running, 1);
}

std::optional<Life> UnjoinedNodes::winner_over(const Side& own) const {
  std::size_t running = 1;
  std::size_t untold = 0;
  std::vector<const Watched*> rivals;
  for (const auto& [id, node] : nodes_) {
    running += node.is_running() && !node.waits ? 1 : 0;
    if (node.is_running() && !node.waits && node.reachability >= Reachability::silent &&
        !node.life.presence.is_leaving) {
      rivals.push_back(&node);
      untold += node.reachability == Reachability::none && node.life.presence.members == 0 ? 1 : 0;
    }
  }
  for (const Watched* rival : rivals) {
    // The rivals may be of several sides. If each side counted them as one, all would give way.
    const std::size_t told = rival->life.presence.members;
    const Side side{std::min(told == 0 ? untold : told, rivals.size()), rival->life.id};
    // Between members, sides that are all too small go on with the names that they hold.
    const bool may_win =
        rival->reachability == Reachability::none || (told != 0 && 2 * side.nodes >= running);
    // A member that has just left for its broken links has been apart for long, and seems to run
    // for some seconds more. The healthy nodes must not give way to it (G18).
    const bool has_outlived_its_link = rival->time_linked >= 5 * renewal_gap_max;
    if (is_lasting(*rival) && has_outlived_its_link && may_win && side.beats(own)) {
      return rival->life;
    }
  }
  return std::nullopt;
}

bool UnjoinedNodes::would_lose(const std::set<base::NodeId>& members, std::size_t joiners) const {
  Side own{joiners, self_};
  std::vector<const Life*> rivals;
  for (const auto& [id, node] : nodes_) {
    if (may_run(node) && members.contains(id)) {
      own.add(id);
    } else if (may_run(node)) {
      rivals.push_back(&node.life);
    }
  }
  return std::ranges::any_of(rivals, [&](const Life* rival) {
    const std::size_t told = rival->presence.members;
    return Side{told == 0 ? rivals.size() : std::min(told, rivals.size()), rival->id}.beats(own);
  });
}

std::vector<std::string> UnjoinedNodes::addresses_to_dial(bool is_member) const {
  std::vector<std::string> addresses;
  for (const auto& [id, node] : nodes_) {
    const Presence& presence = node.life.presence;
    if (!node.is_running() || node.reachability != Reachability::none || presence.address.empty()) {
      continue;
    }
    if (!node.waits || !is_member) {
      addresses.push_back(presence.address);
    } else if (node.apart >= call_back_after) {
      // Perhaps this member tells the address of the wrong network card. The call shows that.
      addresses.insert(addresses.end(), presence.callbacks.begin(), presence.callbacks.end());
    }
  }
  return addresses;
}

std::vector<UnjoinedNode> UnjoinedNodes::all() const {
  std::vector<UnjoinedNode> unjoined;
  for (const auto& [id, node] : nodes_) {
    if (node.is_running() && node.reachability != Reachability::reached) {
      const UnjoinedNode::Kind with_life = node.reachability == Reachability::none
                                               ? UnjoinedNode::Kind::other_cluster
                                               : UnjoinedNode::Kind::unreached_member;
      unjoined.push_back({id, node.life.presence.address,
                          node.waits ? UnjoinedNode::Kind::waiting : with_life,
                          node.apart >= split_after_});
    }
  }
  std::ranges::stable_sort(unjoined, {}, &UnjoinedNode::kind);
  return unjoined;
}

bool UnjoinedNodes::is_running(const base::NodeId& node) const {
  const auto at = nodes_.find(node);
  return at != nodes_.end() && at->second.is_running();
}

std::set<std::string> UnjoinedNodes::of_old_releases() const {
  std::set<std::string> names;
  for (const auto& [id, node] : nodes_) {
    if (node.has_renewed && may_run(node) && !node.life.presence.unreached) {
      names.insert(id.name);
    }
  }
  return names;
}

bool UnjoinedNodes::may_run(const std::string& name) const {
  return std::ranges::any_of(
      nodes_, [&](const auto& at) { return at.first.name == name && may_run(at.second); });
}

std::vector<std::pair<base::NodeId, base::TimePoint>> UnjoinedNodes::unrenewed() const {
  std::vector<std::pair<base::NodeId, Now>> lives;
  for (const auto& [id, node] : nodes_) {
    if (!node.has_renewed && !node.waits) {
      lives.emplace_back(id, node.watched_since);
    }
  }
  return lives;
}

}  // namespace troupe::registry
