#include <gtest/gtest.h>

#include <tuple>

#include "node/testing/batch_fixture.hpp"

namespace troupe::node {
namespace {

using SubmitterTest = testing::BatchFixture;

TEST_F(SubmitterTest, IsRefusedOnlyWhileItsJobIsCancelled) {
  submit("crawl", jobs(2));
  ASSERT_TRUE(ask_batch("crawl", control::SteerJob{.cancels = true}).ok());
  int number = 0;
  const auto may_submit = [&](const std::string& job) {
    control::PlanBatch batch = jobs(1);
    batch.job = job;
    return ask_batch("page-" + std::to_string(++number), batch).ok();
  };
  EXPECT_FALSE(may_submit("crawl/0"));
  EXPECT_FALSE(ask_batch("page-1", control::ShowBatch{}).ok());
  for (const char* job :
       {"page-2/0", "crawl/1", "crawl/9", "gone/0", "gone@1.2", "any text", "/0", "a//0"}) {
    EXPECT_TRUE(may_submit(job)) << job;
  }
  ASSERT_TRUE(ask_batch("crawl", control::SteerJob{}).ok());
  EXPECT_TRUE(may_submit("crawl/0"));
}

TEST_F(SubmitterTest, LetsTheJobsOfTwoBatchesSubmitToEachOther) {
  const auto submit_from = [this](const std::string& job, const std::string& id) {
    control::PlanBatch batch = jobs(1);
    batch.job = job;
    const actors::ActorRef<actors::Protocol<control::PlanBatch>> to{
        world.node("n1").find_any(control::batch_prefix + id)};
    return world.follow(to.ask(batch, std::chrono::seconds{5}));
  };
  const auto submits = {submit_from("a/0", "b"), submit_from("b/0", "a")};
  world.run_for(std::chrono::seconds{5});
  for (const auto& each : submits) {
    EXPECT_TRUE(each->result && each->result->ok());
  }
}

}  // namespace
}  // namespace troupe::node
