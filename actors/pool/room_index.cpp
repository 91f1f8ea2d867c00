#include "actors/pool/room_index.hpp"

namespace troupe::actors::detail {

void RoomIndex::set(std::size_t position, Room room) {
  const Room before = std::exchange(rooms_.at(position), room);
  if (before == room) {
    return;
  }
  for_message_.erase({before.load, position});
  for_offer_.erase({before.load, position});
  for_bound_.erase(position);
  if (room.takes_message) {
    for_message_.emplace(room.load, position);
  }
  if (room.takes_offer) {
    for_offer_.emplace(room.load, position);
  }
  if (room.takes_bound) {
    for_bound_.insert(position);
  }
}

std::optional<std::size_t> RoomIndex::choose(For what, std::size_t first) const {
  const ByLoad& free = what == For::offer ? for_offer_ : for_message_;
  if (free.empty()) {
    return std::nullopt;
  }
  const auto [lowest, earliest] = *free.begin();
  const auto next = free.lower_bound({lowest, first});
  return next != free.end() && next->first == lowest ? next->second : earliest;
}

}  // namespace troupe::actors::detail
