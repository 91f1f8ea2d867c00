#include "actors/pool/any_pool.hpp"

#include <algorithm>

#include "actors/cell/actor_cell.hpp"

namespace troupe::actors {

AnyPool* AnyPool::in_turn() {
  ActorCell& cell = *ActorCell::current();
  return cell.has_object() ? dynamic_cast<AnyPool*>(&cell.object()) : nullptr;
}

std::uint64_t AnyPool::finished_messages() const {
  return taken_messages_ - std::min(owed_messages(), taken_messages_);
}

}  // namespace troupe::actors
