#include "actors/state/unknown_fields.hpp"

#include <gtest/gtest.h>

#include <array>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors {
namespace {

struct OldTile {
  std::array<int, 2> place{};
  TROUPE_MESSAGE(OldTile, place)
};
struct NewTile {
  std::array<int, 2> place{};
  int height = 0;
  bool operator==(const NewTile&) const = default;
  TROUPE_MESSAGE(NewTile, place, height)
};

template <class T>
base::Bytes as_stored(const T& value) {
  base::WireWriter out;
  out.by_name = true;
  base::wire_encode(out, value);
  return out.take();
}

/// An unordered set lists its elements in another order after each load, and after a rehash.
template <class Old, class New>
void expect_a_set_to_survive(const std::vector<New>& stored) {
  const auto as_old = [](const std::vector<New>& all) {
    return as_stored(base::from_wire<std::vector<Old>>(as_stored(all)).value());
  };
  base::Random random{1};
  const auto shuffled = [&random](std::vector<New> all) {
    for (New& one : all) {
      std::swap(one, all[random.below(all.size())]);
    }
    return all;
  };
  for (std::size_t kept = 0; kept <= stored.size(); ++kept) {
    std::vector<New> after = shuffled(stored);
    after.resize(kept);
    const base::Bytes merged =
        keep_unknown_fields({as_stored(stored), as_old(shuffled(stored)), as_old(after)});
    ASSERT_TRUE(base::from_wire<std::vector<New>>(merged).value() == after) << kept;
  }
}

TEST(UnknownFields, StayWithTheElementsOfAnUnorderedSet) {
  std::vector<NewTile> tiles;
  std::vector<std::pair<NewTile, int>> pairs;
  for (int i = 0; i < 16; ++i) {
    tiles.push_back({{i / 4, i % 4}, 100 + i});
    pairs.emplace_back(NewTile{{i / 2, 0}, 100 + i}, i % 2);
  }
  expect_a_set_to_survive<OldTile>(tiles);
  expect_a_set_to_survive<std::pair<OldTile, int>>(pairs);
  // Here only another field of the state has unknown ones.
  expect_a_set_to_survive<std::pair<NewTile, int>>(pairs);
  expect_a_set_to_survive<NewTile>(tiles);
}

TEST(UnknownFields, StayWithElementsThatDifferOnlyInEmptyContainers) {
  using Lists = std::map<int, std::vector<int>>;  // shaped like a variant of empty structs
  expect_a_set_to_survive<std::pair<OldTile, Lists>>(std::vector<std::pair<NewTile, Lists>>{
      {{{}, 7}, {{1, {}}}}, {{{}, 8}, {{2, {}}}}, {{{}, 9}, {{3, {}}}}});
}

TEST(UnknownFields, StayWithElementsThatGroupTheSameNumbersInAnotherWay) {
  expect_a_set_to_survive<std::pair<OldTile, OldTile>>(std::vector<std::pair<NewTile, NewTile>>{
      {{{1, 2}, 5}, {{3, 4}, 6}}, {{{1, 3}, 7}, {{2, 4}, 8}}, {{{1, 4}, 9}, {{2, 3}, 10}}});
}

TEST(UnknownFields, KeepTheirPositionsInAListWhoseInnerSetsHaveAnotherOrder) {
  const base::Bytes stored = as_stored(std::vector<NewTile>{{{1, 2}, 7}, {{2, 1}, 8}});
  const base::Bytes read = as_stored(std::vector<OldTile>{{{2, 1}}, {{1, 2}}});
  EXPECT_TRUE(keep_unknown_fields({stored, read, read}) ==
              as_stored(std::vector<NewTile>{{{2, 1}, 7}, {{1, 2}, 8}}));
}

TEST(UnknownFields, StayWithMirroredElementsThatTwoVersionsHaveAddedToASet) {
  using Tile = std::map<std::string, int>;
  using Pair = std::pair<Tile, Tile>;
  const Pair ours{{{"id", 2}, {"ours", 5}}, {{"id", 1}, {"ours", 6}}};
  const Pair theirs{{{"id", 1}, {"theirs", 7}}, {{"id", 2}, {"theirs", 8}}};
  Pair known{{{"id", 1}, {"ours", 0}}, {{"id", 2}, {"ours", 0}}};
  const base::Bytes read = as_stored(std::vector{ours, known});
  known.first["theirs"] = 7;
  known.second["theirs"] = 8;
  EXPECT_TRUE(keep_unknown_fields({as_stored(std::vector{theirs, ours}), read, read}) ==
              as_stored(std::vector{ours, known}));
}

TEST(UnknownFields, ForbidToReplaceAnElementOfASet) {
  const base::Bytes stored = as_stored(std::vector<NewTile>{{{1, 1}, 7}, {{2, 2}, 8}});
  const base::Bytes before = as_stored(std::vector<OldTile>{{{2, 2}}, {{1, 1}}});
  const base::Bytes after = as_stored(std::vector<OldTile>{{{3, 3}}, {{1, 1}}});
  EXPECT_THROW((void)keep_unknown_fields({stored, before, after}), std::runtime_error);
}

TEST(UnknownFields, StayWithElementsWhoseNumbersHaveAnotherForm) {
  const auto check = []<class Stored, class Own>(Stored /*form*/, Own /*form*/) {
    using Rows = std::vector<std::map<std::string, Own>>;
    const base::Bytes stored = as_stored(std::vector<std::map<std::string, Stored>>{
        {{"price", 1}, {"tax", 7}}, {{"price", 2}, {"tax", 8}}});
    const base::Bytes merged =
        keep_unknown_fields({stored, as_stored(Rows{{{"price", 2}}, {{"price", 1}}}),
                             as_stored(Rows{{{"price", 3}}, {{"price", 2}}, {{"price", 1}}})});
    EXPECT_EQ(base::from_wire<Rows>(merged).value(),
              (Rows{{{"price", 3}}, {{"price", 2}, {"tax", 8}}, {{"price", 1}, {"tax", 7}}}));
  };
  check(0, 0.0);  // as_stored() writes a double as a float, with any msgpack-cxx
  check(0.0, 0);
}

}  // namespace
}  // namespace troupe::actors
