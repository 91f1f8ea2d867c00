#include "store/commit_pace.hpp"

#include <gtest/gtest.h>

namespace troupe::store {
namespace {

using namespace std::chrono_literals;

class CommitPaceTest : public ::testing::Test {
 protected:
  void commit(std::size_t requests, base::Duration time) { pace.note(requests, time, now += time); }

  CommitPace pace;
  base::TimePoint now{};
};

TEST_F(CommitPaceTest, SeesNoBacklogInAHealthyTableOrAfterOneStall) {
  commit(1, 200ms);
  commit(1'000, 20ms);
  EXPECT_EQ(pace.time_a_request(), 0s);
  commit(10, 900ms);
  EXPECT_LE(pace.time_a_request(), 20us);
}

TEST_F(CommitPaceTest, KnowsASuddenSlownessAfterOneMoreSmallCommit) {
  commit(1'000, 20ms);
  commit(10, 100ms);
  EXPECT_EQ(pace.batch_size(), 10U);
  commit(10, 100ms);
  EXPECT_EQ(pace.time_a_request(), 10ms);
}

TEST_F(CommitPaceTest, TakesDistanceForNoSlowness) {
  commit(1, 100ms);
  commit(8, 105ms);
  commit(8, 105ms);
  EXPECT_EQ(pace.time_a_request(), 0s);
  commit(10, 300ms);
  commit(10, 300ms);
  EXPECT_EQ(pace.time_a_request(), 20ms);
}

TEST_F(CommitPaceTest, TakesAKnownDistanceForNoSlownessBeforeAnySmallCommit) {
  pace.note(36, 102ms, now, 100ms);
  pace.note(8, 99ms, now, 100ms);
  EXPECT_EQ(pace.time_a_request(), 0s);
  pace.note(10, 300ms, now, 100ms);
  pace.note(10, 300ms, now, 100ms);
  EXPECT_EQ(pace.time_a_request(), 20ms);
}

TEST_F(CommitPaceTest, TakesOneSlowSmallCommitForNoDistance) {
  commit(1, 1300ms);
  commit(100, 700ms);
  commit(100, 700ms);
  EXPECT_EQ(pace.time_a_request(), 7ms);
  commit(1, 700ms);
  commit(100, 700ms);
  EXPECT_EQ(pace.time_a_request(), 1ns) << "two show it";
}

TEST_F(CommitPaceTest, SizesBatchesByTimeAndRecovers) {
  commit(200, 2s);
  EXPECT_EQ(pace.time_a_request(), 10ms);
  EXPECT_EQ(pace.batch_size(), 50U);
  for (int i = 0; i < 3'000; ++i) {
    commit(50, 2ms);
  }
  EXPECT_EQ(pace.time_a_request(), 0s);
  EXPECT_EQ(pace.batch_size(), CommitPace::batch_max);
}

TEST_F(CommitPaceTest, KeepsLargeBatchesIfSmallOnesTakeAsLong) {
  commit(200, 1'500ms);
  const std::size_t cut = pace.batch_size();
  ASSERT_LT(cut, 100U);
  commit(cut, 1'500ms);
  EXPECT_GE(pace.batch_size(), 2 * cut);
}

TEST_F(CommitPaceTest, HalvesABatchThatHasFailed) {
  pace.note_failure(100);
  EXPECT_EQ(pace.batch_size(), 50U);
  pace.note_failure(1);
  EXPECT_EQ(pace.batch_size(), 1U);
}

}  // namespace
}  // namespace troupe::store
