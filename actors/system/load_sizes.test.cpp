#include "actors/system/load_sizes.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

void note_small_states(LoadSizes& sizes, int count) {
  for (int i = 0; i < count; ++i) {
    sizes.note(1, 10'000);
  }
}

TEST(LoadSizes, MeasuresEachKindByItself) {
  LoadSizes sizes;
  sizes.note(1, 10'000);
  sizes.note(2, std::uint64_t{1} << 40U);
  EXPECT_EQ(sizes.expected(1), 10'000U);
  EXPECT_EQ(sizes.expected(2), UINT32_MAX);
  EXPECT_EQ(sizes.expected(3), LoadSizes::unknown_bytes);
}

TEST(LoadSizes, ForgetsAHugeMapSoonAndLargeFieldsSlowly) {
  LoadSizes sizes;
  sizes.note(1, 300'000'000);
  note_small_states(sizes, 20);
  EXPECT_LE(sizes.expected(1), LoadSizes::unknown_bytes);
  note_small_states(sizes, 100);
  EXPECT_GT(sizes.expected(1), LoadSizes::unknown_bytes / 2);
  note_small_states(sizes, 2'000);
  EXPECT_EQ(sizes.expected(1), 10'000U);
}

TEST(LoadSizes, ReleasesWhatWasReservedAlthoughTheFigureHasChanged) {
  LoadSizes sizes;
  const std::uint32_t first = sizes.reserve(1);
  sizes.note(1, 10'000);
  const std::uint32_t second = sizes.reserve(1);
  EXPECT_EQ(sizes.reserved(), LoadSizes::unknown_bytes + 10'000U);
  sizes.release(first);
  sizes.release(second);
  EXPECT_EQ(sizes.reserved(), 0U);
}

}  // namespace
}  // namespace troupe::actors
