#include "actors/state/packed_items.hpp"

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "actors/testing/failure.hpp"
#include "base/random.hpp"

namespace troupe::actors {
namespace {

using ItemModel = std::map<std::string, std::string>;

void expect_items(const PackedItems& items, const ItemModel& model) {
  using Listed = std::vector<std::pair<std::string, std::string>>;
  Listed listed;
  std::size_t bytes = 0;
  items.for_each([&](std::string_view key, base::ByteView value) {
    listed.emplace_back(key, base::as_text(value));
    bytes += key.size() + value.size();
  });
  EXPECT_TRUE(listed == Listed(model.begin(), model.end()));
  EXPECT_EQ(items.count(), model.size());
  EXPECT_EQ(items.is_empty(), model.empty());
  EXPECT_EQ(items.bytes(), bytes);
}

/// Ascending with the number, and of 16 bytes.
std::string item_key(std::uint64_t number) {
  return std::to_string(1'000'000'000'000'000 + number);
}

/// Some are empty, some have bytes above 127, and some are too long for a block.
std::string odd_item_key(std::uint64_t number) {
  constexpr std::array<std::size_t, 8> sizes{0, 0, 0, 0, 1, 30, 252, 1'000};
  return number == 0 ? ""
                     : static_cast<char>(number / 4) + std::to_string(number) +
                           std::string(sizes.at(number % sizes.size()), '\0');
}

void follow_item_model(std::uint64_t seed) {
  constexpr std::array<std::size_t, 8> sizes{1, 1, 9, 9, 40, 255, 256, 3'000};
  base::Random random{seed};
  PackedItems items;
  ItemModel model;
  const std::uint64_t keys = 1 + random.below(1'000);
  for (const double erasing : {0.0, 0.5, 1.0, 0.1, 0.9}) {
    const bool is_in_order = random.chance(0.5);
    for (std::uint64_t step = 0; step < keys; ++step) {
      const std::string key =
          odd_item_key(is_in_order && random.chance(0.95) ? step : random.below(keys));
      ASSERT_EQ(base::as_text(items.find(key)), model.contains(key) ? model.at(key) : "");
      const std::string value(random.chance(erasing) ? 0 : sizes.at(random.below(sizes.size())),
                              static_cast<char>(step));
      items.set(key, base::as_bytes(value));
      model[key] = value;
      if (value.empty()) {
        model.erase(key);
      }
    }
    expect_items(items, model);
  }
}

TEST(PackedItems, BehaveAsAMap) {
  troupe::testing::for_each_seed(20, follow_item_model);
}

TEST(PackedItems, HaveNoLimitForAKeyOrAValue) {
  const ItemModel model{{"a", std::string(5 << 20, 'x')}, {std::string(70'000, 'k'), "v"}};
  PackedItems items;
  for (const auto& [key, value] : model) {
    items.set(key, base::as_bytes(value));
  }
  expect_items(items, model);
}

TEST(PackedItems, TakeLittleMoreThanTheirBytesInAnyOrder) {
  constexpr std::uint64_t count = 5'000;
  const base::Bytes number(9);
  PackedItems ascending;
  PackedItems descending;
  PackedItems scattered;
  for (std::uint64_t i = 0; i < count; ++i) {
    ascending.set(item_key(i), number);
    descending.set(item_key(count - i), number);
    scattered.set(item_key(i * 7'919 % count), number);
  }
  EXPECT_LT(ascending.held_bytes(), ascending.bytes() * 5 / 4);
  EXPECT_LT(descending.held_bytes(), descending.bytes() * 2);
  EXPECT_LT(scattered.held_bytes(), scattered.bytes() * 2);
}

TEST(PackedItems, DoNotGrowWithTheirChanges) {
  constexpr std::uint64_t window = 500;
  const base::Bytes number(9);
  PackedItems items;
  for (std::uint64_t i = window; i < 40 * window; ++i) {
    items.set(item_key(i), base::Bytes(200));
    items.set(item_key(i), number);
    if (i % 100 != 0) {  // each block keeps a few of its items
      items.set(item_key(i - window), {});
    }
  }
  EXPECT_LT(items.held_bytes(), items.bytes() * 5);
  for (std::uint64_t i = 0; i < 40 * window; ++i) {
    items.set(item_key(i), {});
  }
  EXPECT_EQ(items.held_bytes(), 0U);
}

}  // namespace
}  // namespace troupe::actors
