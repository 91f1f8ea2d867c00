#include "node/sleep/queued_senders.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

TEST(QueuedSenders, GiveTheLowestPriorityAndThenTheYoungestOfOnePool) {
  QueuedSenders senders;
  senders.add({1}, {"mail", -1, 10});
  senders.add({2}, {"mail", 0, 30});
  senders.add({3}, {"mail", 0, 20});
  senders.add({4}, {"film", -9, 90});
  for (const base::ActorId next : {base::ActorId{1}, base::ActorId{2}, base::ActorId{3}}) {
    EXPECT_EQ(senders.take_last("mail", 1, {}), std::vector{next});
  }
  EXPECT_TRUE(senders.take_last("mail", 1, {}).empty());
}

TEST(QueuedSenders, AskNoActorAgainBeforeItHasAnswered) {
  QueuedSenders senders;
  const base::TimePoint later{std::chrono::minutes{1}};
  senders.add_unplaced({1}, {}, {});
  EXPECT_EQ(senders.take_unplaced(later).size(), 1U);
  EXPECT_TRUE(senders.take_unplaced(later).empty());
  senders.add_unplaced({1}, {}, later);
  EXPECT_TRUE(senders.take_unplaced(later + QueuedSenders::pause_min).empty());
  EXPECT_EQ(senders.take_unplaced(later + QueuedSenders::pause_max).size(), 1U);
}

}  // namespace
}  // namespace troupe::node
