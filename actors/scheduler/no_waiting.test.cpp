#include "actors/scheduler/no_waiting.hpp"

#include <gtest/gtest.h>

#include <thread>

namespace troupe::actors {
namespace {

TEST(NoWaiting, HoldsOnItsOwnThreadUntilTheOutermostScopeEnds) {
  {
    const NoWaiting outer;
    {
      const NoWaiting inner;
    }
    EXPECT_TRUE(NoWaiting::is_active());
    std::thread{[] { EXPECT_FALSE(NoWaiting::is_active()); }}.join();
  }
  EXPECT_FALSE(NoWaiting::is_active());
}

}  // namespace
}  // namespace troupe::actors
