#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <tuple>

#include "base/transit_budget.hpp"
#include "node/testing/batch_fixture.hpp"

namespace troupe::node {
namespace {

using BatchChangesTest = testing::BatchFixture;

TEST_F(BatchChangesTest, CancelAnIdleOpenBatchOnlyByItsIdOrAPrefix) {
  control::PlanBatch part = jobs(0);
  part.part.is_last = false;
  submit("a/1", part);
  submit("b/1", part);
  submit("a/done", jobs(0));
  using Ids = std::vector<std::string>;
  EXPECT_EQ(ask_control(control::CancelWork{{.waiting = true}}).batches, Ids{});
  EXPECT_EQ(ask_control(control::CancelWork{{.sender = "system/batch/a/"}, true}).batches,
            Ids{"a/1"});
  EXPECT_EQ(ask_control(control::CancelWork{{.receiver = "mail"}, true}).batches, Ids{});
  EXPECT_EQ(ask_control(control::CancelWork{{.batch = "b"}, true}).batches, Ids{});
  EXPECT_EQ(ask_control(control::CancelWork{{.batch = "b/1"}, true}).batches, Ids{"b/1"});
  EXPECT_TRUE(status("a/1").is_cut_short && status("b/1").is_cancelled);
}

TEST_F(BatchChangesTest, ADryRunNamesExactlyTheLaterStagesThatTheCancelEnds) {
  const auto submit_after = [this](const std::string& id, std::size_t count, auto... before) {
    control::PlanBatch part = jobs(count);
    part.plan.after = {before...};
    submit(id, part);
  };
  submit_after("first", 1);
  submit_after("other", 1);
  std::set<std::string> expected{"join", "last"};
  for (int part = 0; part < 300; ++part) {  // more than a page of followers
    submit_after(*expected.insert("part/" + std::to_string(part)).first, 2, "first");
  }
  submit_after("join", 5, "other", "part/1", "part/2");
  submit_after("last", 1, "join");
  submit_after("spared", 1, "other");
  const auto plan = ask_control(control::CancelWork{{.batch = "first"}, true, true});
  std::multiset<std::string> named;
  std::uint64_t count = 0;
  for (const control::BlockedBatch& stage : plan.later_stages) {
    named.insert(stage.id);
    count += stage.jobs;
  }
  EXPECT_TRUE(std::ranges::equal(named, expected));
  EXPECT_EQ(std::tuple(plan.changed, count, status("last").is_cancelled),
            std::tuple(1U, 606U, false));
  EXPECT_TRUE(status("first").is_followed && !status("last").is_followed);
  ask_control(control::CancelWork{{.batch = "first"}, true});
  world.run_for(std::chrono::seconds{5});
  for (const control::BatchStatus& batch : ask_control(control::ListBatches{}).batches) {
    EXPECT_EQ(batch.is_cancelled, batch.id == "first" || expected.contains(batch.id)) << batch.id;
  }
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
    const auto done = ask_control(control::CancelWork{{.older_ms = newer * 60'000 + 50'000}});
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
