#include "actors/pool/room_index.hpp"

#include <gtest/gtest.h>

#include "base/random.hpp"

namespace troupe::actors::detail {
namespace {

TEST(RoomIndex, ChoosesAsASearchThroughAllWorkersDoes) {
  constexpr std::size_t count = 9;
  base::Random random{1};
  RoomIndex index{count};
  std::vector<RoomIndex::Room> rooms(count);
  for (int step = 0; step < 2000; ++step) {
    const std::size_t changed = random.below(count);
    rooms[changed] = {static_cast<std::uint32_t>(random.below(3)), random.below(3) == 0,
                      random.below(3) == 0, random.below(3) == 0};
    index.set(changed, rooms[changed]);

    const bool is_offer = step % 2 == 0;
    const std::size_t first = random.below(count + 1);
    std::size_t best = count;
    std::vector<std::size_t> for_bound;
    for (std::size_t i = 0; i < count; ++i) {
      const std::size_t at = (first + i) % count;
      if ((is_offer ? rooms[at].takes_offer : rooms[at].takes_message) &&
          (best == count || rooms[at].load < rooms[best].load)) {
        best = at;
      }
      if (rooms[i].takes_bound) {
        for_bound.push_back(i);
      }
    }
    const auto what = is_offer ? RoomIndex::For::offer : RoomIndex::For::message;
    ASSERT_EQ(index.choose(what, first).value_or(count), best);
    ASSERT_EQ(index.with_room_for_bound(), for_bound);
  }
}

}  // namespace
}  // namespace troupe::actors::detail
