#include "jobs/history/history_actor.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

TEST(HistoryOrder, IsTheSameInAllReleases) {
  EXPECT_EQ(HistoryActor::order_of({.id = "café/7", .ended_ms = 1}),
            "9999999999998-638ed7d1d4ac81df");
}

}  // namespace
}  // namespace troupe::node
