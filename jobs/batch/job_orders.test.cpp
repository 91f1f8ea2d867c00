#include <gtest/gtest.h>

#include <tuple>

#include "node/testing/batch_fixture.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;
using JobOrdersTest = testing::BatchFixture;

TEST_F(JobOrdersTest, TakeBackTheCancelOfAJobWithinAPage) {
  submit("later", jobs(600, 1h));
  for (const bool cancels : {true, false, true}) {
    const control::SteerJob order{.index = 500, .cancels = cancels};
    EXPECT_TRUE(ask_batch("later", order).value().is_changed);
    EXPECT_FALSE(ask_batch("later", order).value().is_changed);
    EXPECT_EQ(ask_batch("later", control::ShowJob{.index = 500}).value().is_cancelled, cancels);
  }
}

TEST_F(JobOrdersTest, CancelManyPagesThroughAKillAndSpareLaterJobs) {
  control::PlanBatch part = jobs(600, 1h);
  part.part.is_last = false;
  submit("later", part);
  EXPECT_EQ(ask_control(control::CancelMatchingWork{{.all = true}}).changed, 600U);
  world.crash("n1");
  ASSERT_TRUE(world.start_all());
  submit("later", jobs(605, 1h));
  world.run_for(5s);
  EXPECT_EQ(std::tuple(status("later").failed, status("later").is_cancelled),
            std::tuple(600U, false));
  EXPECT_EQ(ask_control(control::ListWork{.with_totals = true}).total, 5);
}

}  // namespace
}  // namespace troupe::node
