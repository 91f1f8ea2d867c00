#include "node/migration/slot_keeper.hpp"

#include <algorithm>
#include <ranges>

namespace troupe::node {

bool SlotKeeper::would_keep(const std::string& slot) const {
  const Catalog::Slot* held = catalog_.find_slot(slot);
  return tasks_.now() < terms_.end && catalog_.epoch_of(slot) != 0 && !held->is_single &&
         held->actors > 0 && terms_.may_keep(held->kind);
}

Task<> SlotKeeper::close_after_handlers(registry::StopHere order) {
  const registry::Record* record = claims_.cluster().find(order.name);
  // No actor may work on in a slot that is not this node's any more (G10).
  const bool is_ours = record != nullptr && record->epoch == order.epoch &&
                       record->holder == claims_.cluster().self().id;
  if (kept_.erase(order.name) == 0 && is_ours && would_keep(order.name)) {
    // The drain waits for children too, so they would stall the slot as a handler does.
    const Kept& kept =
        kept_[order.name] = {tasks_.now(), {tasks_, catalog_.actors_in(order.name), true}};
    // A handler that began near the end of the drain would be cut off (G12).
    co_await kept.handlers.wait(terms_.end);
    if (kept_.erase(order.name) == 0 || claims_.is_closed()) {
      co_return;  // a second order has closed it meanwhile, or the node has left
    }
  }
  catalog_.close(order);
}

OpenHandlers::Actors SlotKeeper::busy_actors() {
  OpenHandlers::Actors busy;
  for (auto& [slot, kept] : kept_) {
    busy.merge(kept.handlers.busy_actors());
  }
  return busy;
}

std::vector<std::string> SlotKeeper::names_to_hold() {
  std::vector<std::string> names;
  for (auto& [slot, kept] : kept_) {
    // One of several may be a neighbour that is busy only for a moment. It has to work on.
    const OpenHandlers::Actors busy = kept.handlers.busy_actors();
    if (busy.size() == 1 || tasks_.now() - kept.since >= terms_.long_time) {
      std::ranges::copy(std::views::keys(busy), std::back_inserter(names));
    }
  }
  return names;
}

}  // namespace troupe::node
