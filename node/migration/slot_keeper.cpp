#include "node/migration/slot_keeper.hpp"

#include <utility>

#include "actors/cell/actor_cell.hpp"

namespace troupe::node {

bool SlotKeeper::would_keep(const std::string& slot) const {
  const Catalog::Slot* held = catalog_.find_slot(slot);
  return now() < terms_.end && catalog_.epoch_of(slot) != 0 && !held->is_single &&
         held->actors > 0 && terms_.may_keep(held->kind);
}

void SlotKeeper::close(const registry::StopHere& order) {
  const registry::Record* record = claims_.cluster().find(order.name);
  // No actor may work on in a slot that is not this node's any more (G10).
  const bool is_held =
      record != nullptr && record->epoch == order.epoch && record->holder == system_.node();
  if (kept_.erase(order.name) > 0 || !is_held || !would_keep(order.name)) {
    catalog_.close(order);
    return;
  }
  Kept& kept = kept_[order.name] = {.order = order, .since = now()};
  for (const auto& [name, actor] : catalog_.actors_in(order.name)) {
    kept.busy[name].actor = actor;
    ask(order.name, name, true);
  }
}

/// An actor whose handler computes or blocks answers only after that handler.
void SlotKeeper::ask(const std::string& slot, const std::string& name, bool is_first) {
  Kept& kept = kept_.at(slot);
  Busy& busy = kept.busy.at(name);
  busy.is_asked = true;
  system_.run_in_turn(busy.actor, [this, slot, name, is_first, waited = now() - kept.since] {
    actors::ActorCell& cell = *actors::ActorCell::current();
    if (is_first) {
      cell.mark_open_handlers();
    }
    const Answer answer{cell.id(), cell.open_handlers(waited).has_marked, cell.children()};
    loop_.post([this, slot, name, answer] { on_answer(slot, name, answer); });
  });
}

void SlotKeeper::on_answer(const std::string& slot, const std::string& name, const Answer& answer) {
  const auto kept = kept_.find(slot);
  if (kept == kept_.end() || !kept->second.busy.contains(name)) {
    return;
  }
  Busy& busy = kept->second.busy.at(name);
  busy.is_asked = false;
  // The drain waits for the children too, so they would stall the slot as a handler does.
  if (!answer.children.empty()) {
    busy.children = busy.children ? busy.children : std::make_shared<ChildWork>(loop_, system_);
    busy.children->inspect(answer.children, now() - kept->second.since);
  }
  if (!answer.has_handler && (answer.children.empty() || busy.children->is_done())) {
    kept->second.busy.erase(name);
  }
  if (kept->second.busy.empty()) {
    release(slot);
  }
}

void SlotKeeper::look_again() {
  std::vector<std::string> free;
  for (auto& [slot, kept] : kept_) {
    std::erase_if(kept.busy, [this](const auto& busy) {
      return catalog_.actor_of(busy.first) != busy.second.actor;
    });
    // A handler that began near the end of the drain would be cut off (G12).
    if (kept.busy.empty() || now() >= terms_.end) {
      free.push_back(slot);
      continue;
    }
    for (const auto& [name, busy] : kept.busy) {
      if (!busy.is_asked) {
        ask(slot, name, false);
      }
    }
  }
  for (const std::string& slot : free) {
    release(slot);
  }
}

void SlotKeeper::release(const std::string& slot) {
  const auto kept = kept_.extract(slot);
  if (!kept.empty() && !claims_.is_closed()) {
    catalog_.close(kept.mapped().order);
  }
}

std::vector<base::ActorId> SlotKeeper::busy_actors() const {
  std::vector<base::ActorId> actors;
  for (const auto& [slot, kept] : kept_) {
    for (const auto& [name, busy] : kept.busy) {
      actors.push_back(busy.actor);
    }
  }
  return actors;
}

std::vector<std::string> SlotKeeper::names_to_defer() const {
  std::vector<std::string> names;
  for (const auto& [slot, kept] : kept_) {
    // One of several may be a neighbour that is busy only for a moment. It has to work on.
    if (kept.busy.size() == 1 || now() - kept.since >= terms_.long_time) {
      for (const auto& [name, busy] : kept.busy) {
        names.push_back(name);
      }
    }
  }
  return names;
}

}  // namespace troupe::node
