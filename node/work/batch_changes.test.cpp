#include <gtest/gtest.h>

#include <tuple>

#include "node/testing/batch_fixture.hpp"

namespace troupe::node {
namespace {

using BatchChangesTest = testing::BatchFixture;

TEST_F(BatchChangesTest, CancelAnIdleOpenBatchButNotForItsWaitingJobs) {
  control::PlanBatch part = jobs(0);
  part.part.is_last = false;
  submit("a/1", part);
  submit("b/1", part);
  submit("a/done", jobs(0));
  using Ids = std::vector<std::string>;
  EXPECT_EQ(ask_control(control::CancelWork{{.waiting = true}}).batches, Ids{});
  EXPECT_EQ(ask_control(control::CancelWork{{.sender = "system/batch/a/"}, true}).batches,
            Ids{"a/1"});
  EXPECT_EQ(ask_control(control::CancelWork{{.receiver = "mail"}}).batches, Ids{"b/1"});
  EXPECT_TRUE(status("a/1").is_cut_short && status("b/1").is_cancelled);
}

TEST_F(BatchChangesTest, NameADamagedBatchAndCancelTheOthers) {
  store_bad_rows();
  const auto done = ask_control(control::CancelWork{{.sender = "system/batch/"}, true});
  EXPECT_EQ(std::tuple(done.changed, done.unknown.size()), std::tuple(3U, 1U));
  EXPECT_EQ(status("whole").failed, 3U);
}

}  // namespace
}  // namespace troupe::node
