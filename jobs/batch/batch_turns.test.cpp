#include "jobs/batch/batch_turns.hpp"

#include <gtest/gtest.h>

#include <deque>

namespace troupe::node {
namespace {

class BatchTurnsTest : public ::testing::Test {
 protected:
  using State = BatchTurns::State;

  State join(const std::string& pool = "mail", int priority = 0) {
    const auto note = [this, number = joined++] { granted.push_back(number); };
    return tickets.emplace_back(turns, pool, priority, note).poll(now);
  }
  void take_all_turns() {
    for (std::size_t i = 0; i < BatchTurns::turns_max; ++i) {
      ASSERT_EQ(join(), State::granted);
    }
    granted.clear();
  }

  BatchTurns turns;
  std::vector<std::size_t> granted;
  std::size_t joined = 0;
  std::deque<BatchTurns::Ticket> tickets;
  base::TimePoint now{std::chrono::hours{1}};
};

TEST_F(BatchTurnsTest, PassesATurnToTheBatchThatHasWaitedLongest) {
  take_all_turns();
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(join(), State::waiting);
  }
  tickets.pop_back();
  EXPECT_TRUE(granted.empty()) << "a batch that only waits has no turn to pass";
  tickets.pop_front();
  EXPECT_EQ(granted, std::vector{BatchTurns::turns_max});
  EXPECT_EQ(tickets.back().poll(now), State::waiting);
}

TEST_F(BatchTurnsTest, LetsNoBatchWaitBehindAnotherPoolOrPriority) {
  take_all_turns();
  EXPECT_EQ(join("mail", -1), State::granted);
  for (int pool = 0; pool < 100; ++pool) {
    EXPECT_EQ(join(std::to_string(pool)), State::granted);
  }
  EXPECT_EQ(join("0"), State::granted);
  EXPECT_EQ(join("0"), State::waiting) << "many pools share the turns";
}

TEST_F(BatchTurnsTest, StallsWhileMostTurnsAreOld) {
  take_all_turns();
  now += BatchTurns::stall_time;
  for (std::size_t i = 0; i < BatchTurns::turns_max / 2; ++i) {
    EXPECT_EQ(join(), State::stalled);
    tickets.pop_front();
  }
  EXPECT_EQ(join(), State::waiting);
}

}  // namespace
}  // namespace troupe::node
