#include "base/packed_entries.hpp"

#include <gtest/gtest.h>

#include <string>

#include "base/random.hpp"

namespace troupe::base {
namespace {

using Entries = StateStore::Entries;

Bytes filled(std::size_t size, std::uint64_t letter = 'x') {
  Bytes bytes(size, static_cast<std::byte>(letter));
  return bytes;
}

void change(Entries& entries, const Entries& changes) {
  for (const auto& [key, value] : changes) {
    if (value.empty()) {
      entries.erase(key);
    } else {
      entries[key] = value;
    }
  }
}

/// What a store keeps, and the holder that saves to it.
struct Holder {
  /// Returns how many rows the save has touched.
  std::size_t save(Entries changes) {
    packer.pack(changes);
    change(stored.entries, changes);
    stored.packed = packer.bytes();
    return changes.size();
  }
  Entries open() {
    StateStore::State opened = stored;
    packer = {};
    EXPECT_TRUE(packer.load(opened));
    return opened.entries;
  }

  StateStore::State stored;
  PackedEntries packer;
};

TEST(PackedEntries, GiveNoRowToADeliveryAndItsAnswers) {
  Holder holder;
  EXPECT_EQ(holder.save({{"to/0", filled(150)}, {"once/1", filled(50)}}), 0U);
  EXPECT_EQ(holder.save({{"from/ada", filled(50)}}), 0U);
  EXPECT_EQ(holder.save({{"to/0", {}}}), 0U);
  EXPECT_EQ(holder.open(), (Entries{{"from/ada", filled(50)}, {"once/1", filled(50)}}));
}

TEST(PackedEntries, GiveNoRowToFourJobsThatFollowEachOther) {
  Holder holder;
  for (int i = 3; i < 20; ++i) {
    EXPECT_EQ(holder.save({{"to/" + std::to_string(i), filled(150)}}), 0U);
    EXPECT_EQ(holder.save({{"to/" + std::to_string(i - 3), {}}}), 0U);
  }
  EXPECT_EQ(holder.open().size(), 3U);
}

TEST(PackedEntries, LeaveMapsAndLargeValuesToRows) {
  Holder holder;
  EXPECT_EQ(holder.save({{"map/items/1", filled(1)}, {"to/0", filled(1'000)}}), 2U);
  EXPECT_EQ(holder.save({{"map/items/1", {}}, {"to/0", {}}}), 2U);
  EXPECT_TRUE(holder.stored.entries.empty() && holder.stored.packed.empty());
}

TEST(PackedEntries, GiveRowsToAnswersInGroupsAndNeverToAPassingMessage) {
  Holder holder;
  std::size_t saves_with_rows = 0;
  for (int i = 0; i < 100; ++i) {
    const std::string number = std::to_string(i);
    saves_with_rows +=
        holder.save({{"to/" + number, filled(150)}, {"once/" + number, filled(40)}}) > 0 ? 1 : 0;
    EXPECT_EQ(holder.save({{"to/" + number, {}}}), 0U);
  }
  EXPECT_LE(saves_with_rows, 25U);
  EXPECT_EQ(holder.open().size(), 100U);
}

TEST(PackedEntries, DeleteTheRowOfASenderThatWasNotLoaded) {
  StateStore::State opened{.fields = {}, .lacks_senders = true};
  PackedEntries packer;
  ASSERT_TRUE(packer.load(opened));
  Entries changes{{"from/ada", {}}};
  packer.pack(changes);
  EXPECT_EQ(changes.size(), 1U);
}

TEST(PackedEntries, RefuseOtherBytes) {
  StateStore::State opened{.fields = {}, .packed = filled(3)};
  EXPECT_FALSE(PackedEntries{}.load(opened));
}

TEST(PackedEntries, KeepWhatAMapKeeps) {
  const std::array<std::string, 4> prefixes{"to/", "once/", "from/", "map/"};
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    Random random{seed};
    Holder holder;
    Entries wanted;
    for (int step = 0; step < 200; ++step) {
      Entries changes;
      for (std::uint64_t left = random.below(4); left > 0; --left) {
        const std::size_t size = random.chance(0.4) ? 0 : random.below(10 * seed);
        changes[prefixes[random.below(4)] + std::to_string(random.below(5))] =
            filled(size, random.below(256));
      }
      change(wanted, changes);
      holder.save(changes);
      bool is_outbox = true;
      visit_packed(holder.stored.packed,
                   [&](std::string_view key, ByteView) { is_outbox &= key.starts_with("to/"); });
      ASSERT_LE(holder.stored.packed.size(), is_outbox ? 700 : PackedEntries::bytes_max);
      Holder next = holder;
      ASSERT_EQ((random.chance(0.1) ? holder : next).open(), wanted) << seed << ", " << step;
    }
  }
}

}  // namespace
}  // namespace troupe::base
