#include <gtest/gtest.h>

#include <tuple>

#include "base/transit_budget.hpp"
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

TEST_F(BatchChangesTest, CancelByAgeNoNewerJobAndTellOfThoseInDoubt) {
  constexpr std::int64_t parts = 150;
  world.node("n1").system().core().budget().set_limit(2'000);
  control::SubmitBatch part{"mail", "Run", jobs(2).part.messages, {}, false};
  for (std::int64_t at = 1; at <= parts; ++at) {
    part.after = ask_batch("slow", part).value().next;
    world.set_calendar_error("n1", std::chrono::minutes{at});
  }
  std::size_t doubts = 0;
  for (std::int64_t newer = 110; newer >= 100; --newer) {
    const auto done =
        ask_control(control::CancelMatchingWork{{{.older_ms = newer * 60'000 + 50'000}}});
    world.run_for(std::chrono::seconds{1});
    const auto cancelled = static_cast<std::int64_t>(status("slow").failed);
    EXPECT_LE(cancelled, 2 * (parts - newer));
    EXPECT_EQ(cancelled == 2 * (parts - newer), done.unknown.empty());
    doubts += done.unknown.size();
  }
  EXPECT_TRUE(doubts > 0 && doubts < 11) << doubts;
}

}  // namespace
}  // namespace troupe::node
