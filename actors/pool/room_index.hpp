#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace troupe::actors::detail {

/// Which workers of a large pool have room, by their positions. So the pool finds one without
/// visiting the others.
///
/// Not thread-safe. At first no worker has room.
class RoomIndex {
 public:
  enum class For : std::uint8_t { message, offer };
  struct Room {
    std::uint32_t load = 0;
    bool takes_message = false;
    bool takes_offer = false;
    bool takes_bound = false;  ///< the first of the jobs that wait for this very worker
    bool operator==(const Room&) const = default;
  };

  explicit RoomIndex(std::size_t workers) : rooms_(workers) {}

  void set(std::size_t position, Room room);

  /// The worker with the lowest load that has room. Of several, the next one from `first` on, in a
  /// circle.
  [[nodiscard]] std::optional<std::size_t> choose(For what, std::size_t first) const;
  [[nodiscard]] std::vector<std::size_t> with_room_for_bound() const {
    return {for_bound_.begin(), for_bound_.end()};
  }

 private:
  using ByLoad = std::set<std::pair<std::uint32_t, std::size_t>>;

  std::vector<Room> rooms_;
  ByLoad for_message_;
  ByLoad for_offer_;
  std::set<std::size_t> for_bound_;
};

}  // namespace troupe::actors::detail
