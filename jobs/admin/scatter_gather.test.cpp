#include <gtest/gtest.h>

#include <tuple>

#include "node/testing/batch_fixture.hpp"

namespace troupe::node {
namespace {

using ScatterGatherTest = testing::BatchFixture;

TEST_F(ScatterGatherTest, ListsOneBatchWithoutThoseWhoseIdsBeginAlike) {
  submit("film-1", jobs(2));
  submit("film-10", jobs(3));
  const auto page =
      ask_control(control::ListWork{.filter = {.batch = "film-1"}, .with_totals = true});
  EXPECT_EQ(std::tuple(page.total, page.rows.size()), std::tuple(2, 2U));
}

TEST_F(ScatterGatherTest, NamesADamagedBatchAndCountsTheOthers) {
  store_bad_rows();
  const auto page = ask_control(control::ListWork{.with_totals = true});
  EXPECT_EQ(page.total, 3);
  ASSERT_EQ(page.unknown.size(), 1U);
  EXPECT_TRUE(page.unknown[0].starts_with(
      "batches that cannot be read: 1, such as 'system/batch/damaged'"));
  EXPECT_EQ(ask_control(control::ListBatches{}).batches.size(), 2U);
}

}  // namespace
}  // namespace troupe::node
