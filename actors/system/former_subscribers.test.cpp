#include "actors/system/former_subscribers.hpp"

#include <gtest/gtest.h>

#include <string>

namespace troupe::actors {
namespace {

TEST(FormerSubscribers, DenyAGapOnlyForTheSameEpoch) {
  FormerSubscribers former;
  EXPECT_EQ(former.has_gap("board", 1), std::nullopt);
  former.note_end("board", 1, true);
  EXPECT_EQ(former.has_gap("board", 2), true);
  former.note_end("board", 2, false);
  EXPECT_EQ(former.has_gap("board", 2), false);
  EXPECT_EQ(former.has_gap("board", 3), std::nullopt);
}

TEST(FormerSubscribers, ForgetTheOldestNames) {
  FormerSubscribers former;
  for (std::size_t i = 0; i <= 2 * FormerSubscribers::names_min; ++i) {
    former.note_end(std::to_string(i), 1, true);
  }
  EXPECT_EQ(former.has_gap("0", 1), std::nullopt);
  EXPECT_EQ(former.has_gap(std::to_string(FormerSubscribers::names_min), 1), true);
}

}  // namespace
}  // namespace troupe::actors
