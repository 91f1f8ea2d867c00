#include "actors/cell/parts/late_work.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

TEST(LateWork, HasThePiecesThatAreStillHeld) {
  LateWork work;
  const base::TimePoint deadline{std::chrono::seconds{7}};
  std::shared_ptr<void> held = work.add({.deadline = deadline});
  for (int i = 0; i < 100; ++i) {
    (void)work.add({});
  }
  EXPECT_FALSE(work.is_empty());
  ASSERT_EQ(work.pieces().size(), 1U);
  EXPECT_EQ(work.pieces().front()->deadline, deadline);
  held.reset();
  EXPECT_TRUE(work.is_empty());
}

}  // namespace
}  // namespace troupe::actors
