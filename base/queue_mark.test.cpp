#include "base/queue_mark.hpp"

#include <gtest/gtest.h>

#include <climits>

namespace troupe::base {
namespace {

TEST(QueueMark, ComesBackFromItsKey) {
  for (const char* pool : {"mail", "", "account/*", "a%2Fb/%", "größe/w/"}) {
    for (const int priority : {INT_MIN, -1, 0, INT_MAX}) {
      const QueueMark mark{pool, JobState::failed, priority, 1LL << 51, 1LL << 41, 1ULL << 40};
      EXPECT_EQ(QueueMark::parse(mark.key("sender")), mark) << mark.key("sender");
    }
  }
  for (const char* key : {"", "queue/", "queue/%", "queue/mail/w/1", "to/7"}) {
    EXPECT_FALSE(QueueMark::parse(key)) << key;
  }
}

TEST(QueueMark, SortsByPriorityAndThenByTurnWhateverTheClockSays) {
  std::string before;
  for (const int priority : {INT_MAX, 16, 1, 0, -1, INT_MIN}) {
    for (const std::int64_t turn : {-5L, 9L, 16L, 1L << 51, LONG_MAX}) {
      const std::string key = QueueMark{.priority = priority, .turn_us = turn, .count = 7}.key("s");
      EXPECT_LT(std::exchange(before, key), key);
      EXPECT_EQ(QueueMark::parse(key).value_or(QueueMark{}).count, 7U);
    }
  }
}

TEST(QueueMark, OfOnePoolLiesBelowNoOtherPool) {
  EXPECT_FALSE(QueueMark{.pool = "a/w"}.key("s").starts_with(QueueMark::prefix_of("a")));
}

}  // namespace
}  // namespace troupe::base
