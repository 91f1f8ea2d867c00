#include "node/hosting/stop_order.hpp"

#include <algorithm>

#include "registry/tree_order.hpp"

namespace troupe::node {

using registry::Tree;
using registry::TreeName;

void StopOrder::begin_drain(base::Duration time) {
  knows_leavers_at_ = system_.clock().now() + news_time;
  holds_until_ = base::later(system_.clock().now(), time - std::min(time / 8, last_saves_time));
}

void StopOrder::on_changed(const std::string& name) {
  const auto found = sequences_.find(registry::tree_of(name));
  if (found == sequences_.end()) {
    return;
  }
  Sequence& sequence = found->second;
  if (const auto index = sequence.indexes.find(name); index != sequence.indexes.end()) {
    sequence.ended_from = std::max(sequence.ended_from, index->second + 1);
  } else {
    sequences_.erase(found);
  }
}

const TreeName* StopOrder::awaited_by(const Tree& tree, const TreeName& name) {
  // In an open slot it is the tree that ends the actor, in an order of its own.
  if (system_.clock().now() >= holds_until_ ||
      catalog_.epoch_of(claims_.location_of(name.name).slot) != 0 ||
      !may_stop_for_good(name.name)) {
    return nullptr;
  }
  Sequence& sequence = sequence_of(tree, name.name);
  for (; sequence.ended_from > 0; --sequence.ended_from) {
    const TreeName& last = *tree.find(sequence.names[sequence.ended_from - 1]);
    if (catalog_.actor_of(last.name) || (last.runs && last.epoch != 0)) {
      break;
    }
  }
  const bool is_ordered = tree.is_ordered(name);
  // Each waits only for later names, so no two wait for each other.
  for (std::size_t i = sequence.indexes.at(name.name) + 1; i < sequence.ended_from; ++i) {
    const TreeName& later = *tree.find(sequence.names[i]);
    if (!is_ordered && !registry::is_below(later.name, name.name)) {
      break;
    }
    if (tree.is_ordered(later) && is_about_to_end(later)) {
      return &later;
    }
  }
  return nullptr;
}

StopOrder::Sequence& StopOrder::sequence_of(const Tree& tree, const std::string& name) {
  const auto [entry, is_new] = sequences_.try_emplace(registry::tree_of(name));
  Sequence& sequence = entry->second;
  if (is_new) {
    for (const TreeName* each : registry::start_sequence(tree)) {
      sequence.indexes.emplace(each->name, sequence.names.size());
      sequence.names.push_back(each->name);
    }
    sequence.ended_from = sequence.names.size();
  }
  return sequence;
}

bool StopOrder::may_stop_for_good(const std::string& name) const {
  const base::NodeId self = claims_.cluster().self().id;
  return system_.clock().now() < knows_leavers_at_ ||
         std::ranges::all_of(
             hosted_.hosts_of(claims_.location_of(name).kind),
             [&self](const base::NodeId& host) { return host == self; });
}

/// Whether the name still runs, on a node that is ending it and finds no other holder.
bool StopOrder::is_about_to_end(const TreeName& name) const {
  if (catalog_.actor_of(name.name)) {
    // A slot that stays open serves the open handlers, so it closes only after them.
    return catalog_.epoch_of(claims_.location_of(name.name).slot) == 0 &&
           may_stop_for_good(name.name);
  }
  const registry::Record* const record = claims_.record_of(name.name);
  if (!name.runs || record == nullptr || !registry::is_held(record->state) ||
      name.epoch < record->epoch || record->holder == claims_.cluster().self().id) {
    return false;
  }
  return system_.clock().now() < knows_leavers_at_ ||
         (may_stop_for_good(name.name) && std::ranges::any_of(
                                              claims_.cluster().members(),
                                              [record](const auto& member) {
                                                return member.id == record->holder &&
                                                       member.leaving && registry::is_live(member);
                                              }));
}

}  // namespace troupe::node
