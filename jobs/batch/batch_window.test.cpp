#include "jobs/batch/batch_window.hpp"

#include <gtest/gtest.h>

#include <deque>

namespace troupe::node {
namespace {

class BatchWindowTest : public ::testing::Test {
 protected:
  struct Batch {
    BatchWindow window;
    int priority = 0;
    actors::JobLoad load{};
  };

  /// All windows together have room for 8,000 jobs.
  BatchWindowTest() { budget.set_limit(14'000 * BatchWindow::job_bytes); }
  Batch& add(int priority = 0) {
    return fill(batches.emplace_back(Batch{BatchWindow{budget}, priority}));
  }
  Batch& fill(Batch& batch) {
    batch.window.note(batch.load, batch.priority, now);
    for (; batch.window.has_room(batch.load); ++batch.load.all) {
      ++batch.load.fresh;
    }
    batch.window.note(batch.load, batch.priority, now);
    return batch;
  }
  /// Its jobs begin and end.
  Batch& serve(Batch& batch) {
    batch.load = {.begun = batch.load.begun + batch.load.fresh};
    return fill(batch);
  }

  base::TransitBudget budget;
  std::deque<Batch> batches;
  base::TimePoint now{std::chrono::hours{1}};
};

TEST_F(BatchWindowTest, TakesFurtherLargeJobsAsFarAsTheBudgetAllows) {
  Batch& batch = add();
  EXPECT_FALSE(batch.window.has_room(batch.load));
  EXPECT_TRUE(batch.window.has_room(batch.load, true));
  EXPECT_FALSE(batch.window.has_room({.all = 8'000, .fresh = 8'000}, true));
}

TEST_F(BatchWindowTest, CountsNoJobThatRuns) {
  Batch& batch = add();
  EXPECT_EQ(batch.load.fresh, BatchWindow::jobs_max);
  batch.load = {.all = 4'000, .used = 4'000, .begun = 4'000};
  EXPECT_EQ(fill(batch).load.fresh, BatchWindow::jobs_max);
  EXPECT_LT(batch.window.low_mark(batch.load), batch.load.fresh);
}

TEST_F(BatchWindowTest, LeavesHalfOfTheBudgetForBatchesWhoseJobsBegin) {
  for (int i = 0; i < 1'000; ++i) {
    ASSERT_GE(add().load.fresh, 1U);
  }
  EXPECT_LE(budget.used(base::TransitBudget::Use::windows), 5'000 * BatchWindow::job_bytes);
  EXPECT_EQ(batches.back().load.fresh, 1U);
  EXPECT_EQ(batches.back().window.backoff_jobs_max(batches.back().load), 1U);
  EXPECT_EQ(serve(batches.back()).load.fresh, BatchWindow::jobs_max);
}

TEST_F(BatchWindowTest, SharesWithNoBatchThatHasNoFurtherJobs) {
  for (int i = 0; i < 1'000; ++i) {
    Batch& ended = batches.emplace_back(Batch{BatchWindow{budget}});
    ended.window.note({.begun = 1}, 0, now);
    ended.window.rest();
  }
  EXPECT_EQ(add().load.fresh, BatchWindow::jobs_max);
}

TEST_F(BatchWindowTest, SharesEvenlyAndPrefersAHigherPriority) {
  for (int i = 0; i < 40; ++i) {
    add();
  }
  for (int round = 0; round < 3; ++round) {
    for (Batch& batch : batches) {
      serve(batch);
    }
  }
  for (const Batch& batch : batches) {
    EXPECT_EQ(batch.load.fresh, 200U);
  }
  EXPECT_GE(serve(add(1)).load.fresh, 1'000U);
}

TEST_F(BatchWindowTest, GivesTurnsAnEighthBeyondTheBudgetAndThenOneJobForEachBatch) {
  for (int i = 0; i < 4; ++i) {
    EXPECT_FALSE(serve(add()).window.is_crowded());
  }
  const auto size_of_turn = [&] {
    Batch& batch = add();
    batch.window.widen_for_turn();
    batch.load.all = batch.load.fresh += batch.window.room(batch.load);
    return fill(batch).load.fresh;
  };
  EXPECT_EQ(size_of_turn(), BatchWindow::turn_bytes / BatchWindow::job_bytes);
  for (int i = 0; i < 30; ++i) {
    size_of_turn();
  }
  EXPECT_LE(budget.used(base::TransitBudget::Use::windows), 9'100 * BatchWindow::job_bytes);
  while (batches.size() < 160) {
    add();
  }
  EXPECT_TRUE(batches.back().window.is_crowded());
  EXPECT_EQ(size_of_turn(), 10U);  // with 16 turns
}

}  // namespace
}  // namespace troupe::node
