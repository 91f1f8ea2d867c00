#include <algorithm>
#include <utility>

#include "registry/names/names.hpp"
#include "registry/names/stored_tree.hpp"

// The trees of started names. Each event is applied to this node's copy of the tree, and the result
// is written. The store refuses it if the tree has changed meanwhile; then the event is applied
// again.

namespace troupe::registry {

namespace {

/// `tree` has the event. A start that it has left out must not pass for done.
base::Result<Record> outcome_of(const TreeEvent& event, const Tree& tree) {
  if (event.kind != TreeEvent::Kind::start) {
    return Record{};
  }
  for (const TreeName* above = tree.parent_of(event.name); above != nullptr; above = tree.parent_of(above->name)) {
    if (above->is_stopped) {
      return base::Error{base::Errc::refused, "'" + event.name + "' does not start, because '" + above->name + "' is stopped: start that first"};
    }
  }
  if (tree.names.size() >= Tree::names_max && tree.find(event.name) == nullptr) {
    return base::Error{base::Errc::limit_exceeded,
                       "'" + event.name + "' does not start, because its tree has " + std::to_string(Tree::names_max) +
                           " names: spread them over several roots, or let messages wake them"};
  }
  return Record{};
}

}  // namespace

void Names::note(TreeEvent event) {
  std::string tree = tree_of(event.name);
  write_soon(tree);
  new_events_[std::move(tree)].push_back({std::move(event), number_ + 1});
}

std::optional<Record> Names::write_tree(const std::string& name) const {
  const auto events = new_events_.find(name);
  if (events == new_events_.end()) {
    return std::nullopt;
  }
  const Record* row = table_.find(name);
  StoredTree& stored = table_.tree(name);
  Tree& present = stored.tree();
  const std::size_t known = present.names.size();
  const std::uint64_t orders = present.orders;
  const bool only_grows =
      row != nullptr && present.is_plain() && std::ranges::all_of(events->second, [&](const auto& each) {
        return each.event.kind == TreeEvent::Kind::start && !each.event.restarts_subtree &&
               each.event.strategy == TreeStrategy::one_for_one && !present.find(each.event.name);
      });
  // The table's tree must stay as it is until the store has taken the new record. But a copy for
  // each start would make a large tree slow. So names that are only appended go into the table's
  // own tree, and are cut off again below.
  Tree& tree = only_grows ? present : stored.draft();
  bool is_changed = false;
  for (const NewEvent& each : events->second) {
    is_changed |= apply(tree, each.event, {.settles = !only_grows});
  }
  if (!is_changed) {
    return std::nullopt;
  }
  base::Bytes args = stored.encode(row != nullptr ? row->args : base::ByteView{}, tree);
  // They come back with the store's answer.
  present.truncate(known);
  present.orders = orders;
  return Record{.name = name, .state = NameState::noted, .args = std::move(args)};
}

/// Forgets the events that the answered request has written, and those that change nothing. The
/// others go into the next request.
void Names::forget_noted(const StoreRequest& request, const StoreAnswer& answer, Outbox& out) {
  for (auto at = new_events_.begin(); at != new_events_.end();) {
    const auto& [name, events] = *at;
    bool is_done = false;
    for (std::size_t i = 0; i < std::min(request.puts.size(), answer.written.size()); ++i) {
      is_done = is_done || (answer.written[i] && request.puts[i].record.name == name);
    }
    if (is_done || (!answer.more && !write_tree(name))) {
      for (const NewEvent& each : events) {
        if (each.request <= request.number && each.event.token != 0) {
          out.event(ClaimDone{each.event.token, outcome_of(each.event, table_.tree(name).tree())});
        }
      }
      std::erase_if(at->second,
                    [&](const NewEvent& each) { return each.request <= request.number; });
    }
    if (at->second.empty()) {
      at = new_events_.erase(at);
    } else {
      write_soon(name);
      ++at;
    }
  }
}

}  // namespace troupe::registry
