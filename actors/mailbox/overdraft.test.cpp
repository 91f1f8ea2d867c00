#include "actors/mailbox/overdraft.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

/// The actor handles 400 of 1,000 messages, while a sender waits. Returns how many are left.
std::uint32_t overdrawn_level_after(base::Duration step) {
  Overdraft overdraft;
  std::uint32_t level = 1'000;
  base::TimePoint now;
  for (int handled = 0; handled < 400; ++handled) {
    level += overdraft.lend({level}, {1}, now);
    now += step;
    --level;
    level += overdraft.lend({level}, {1}, now);
  }
  return level;
}

TEST(Overdrafts, AreRepaidByAQuarterOfWhatLeaves) {
  EXPECT_EQ(overdrawn_level_after(20ms), 900U);
}

TEST(Overdrafts, DoNotDoubleALongWait) {
  EXPECT_EQ(overdrawn_level_after(3s), 1'000U);
}

TEST(Overdrafts, LeaveAQuickActorAlone) {
  EXPECT_EQ(overdrawn_level_after(1us), 600U);
}

TEST(Overdrafts, LendNothingForAStuckActor) {
  Overdraft overdraft;
  for (std::uint32_t i = 0; i < 10; ++i) {
    EXPECT_EQ(overdraft.lend({1'000 + i}, {100}, base::TimePoint{i * 1s}), 0U);
  }
}

TEST(Overdrafts, LetTheBytesOfAMailboxNotGrow) {
  Overdraft overdraft;
  EXPECT_EQ(overdraft.lend({100, 1'000}, {1, 500}, {}), 0U);
  EXPECT_EQ(overdraft.lend({90, 900}, {1, 500}, base::TimePoint{1s}), 0U);
  EXPECT_EQ(overdraft.lend({50, 500}, {1, 500}, base::TimePoint{2s}), 1U);
  EXPECT_EQ(overdraft.lend({51, 1'000}, {1, 500}, base::TimePoint{3s}), 0U);
}

}  // namespace
}  // namespace troupe::actors
