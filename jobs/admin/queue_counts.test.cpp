#include "jobs/admin/queue_counts.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <tuple>

#include "node/testing/mail_fixture.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

/// It only sums, and answers when the test says so.
struct SummingStore final : base::StateStore {
  void open(std::string, std::uint64_t, Callback<State>) override {}
  void save(std::string, std::uint64_t, State, Callback<void>) override {}
  void read(std::string, Callback<State>) override {}
  void erase(std::string, Callback<void>) override {}
  void list(std::string, Callback<std::vector<Row>>) override {}
  [[nodiscard]] Health health() const override { return {}; }
  void sum_marks(const Callback<base::MarkSums>& done) override { answer = done; }

  Callback<base::MarkSums> answer;
};

class QueueCountsTest : public ::testing::Test {
 protected:
  bool answer(std::uint64_t marks, base::Duration took) {
    if (!store->answer) {
      return false;
    }
    clock.advance(took);
    base::MarkSums sums;
    sums.by_pool[{"mail", base::JobState::waiting}] = {marks, marks};
    std::exchange(store->answer, {})(sums);
    return true;
  }
  /// Of an hour.
  double busy_share(std::uint64_t marks, base::Duration took, bool is_busy) {
    base::Duration busy{};
    for (const base::TimePoint end = clock.now() + 1h; clock.now() < end; clock.advance(200ms)) {
      counts->tick(true);
      if (is_busy) {
        counts->note_change();
        (void)counts->pursue(counts->next_sum());
      }
      busy += answer(marks, took) ? took : 0s;
    }
    return busy / std::chrono::duration<double>{1h};
  }

  base::ManualClock clock;
  bool is_upgrading = false;
  const std::shared_ptr<SummingStore> store = std::make_shared<SummingStore>();
  const std::shared_ptr<QueueCounts> counts = std::make_shared<QueueCounts>(
      clock, QueueCounts::Host{[this] { return store; }, [this] { return is_upgrading; }});
};

TEST_F(QueueCountsTest, TakesThreePercentUnderViewsAndLittleWhileIdle) {
  EXPECT_NEAR(busy_share(1'000'000, 400ms, true), 0.03, 0.002);
  EXPECT_NEAR(busy_share(40'000, 20ms, true), 0.03, 0.002);
  EXPECT_NEAR(busy_share(0, 500ms, true), 0.03, 0.002);  // dead rows
  EXPECT_LT(busy_share(1'000'000, 400ms, false), 0.006);
  EXPECT_EQ(counts->read().age, 0s);
  EXPECT_LT(busy_share(0, 1ms, false), 0.0001);
}

TEST_F(QueueCountsTest, AViewWaitsOnlyForACheapSumThatBeganAfterIt) {
  counts->tick(true);
  EXPECT_EQ(counts->read().partial.at(0).code, "counting");
  const std::uint64_t sum = counts->next_sum();
  ASSERT_TRUE(answer(1, 1ms));
  EXPECT_TRUE(counts->pursue(sum));
  ASSERT_TRUE(answer(1'000'000, 400ms));
  counts->note_change();
  clock.advance(7s);
  EXPECT_FALSE(counts->pursue(counts->next_sum()));
  EXPECT_EQ(counts->read().age, 7s);
}

TEST_F(QueueCountsTest, NamesAStalledStoreAndGoesOnAtOnceAfterIt) {
  counts->tick(true);
  clock.advance(1min);
  EXPECT_EQ(counts->read().partial.at(0).code, "store");
  ASSERT_TRUE(answer(5, 0s));
  EXPECT_TRUE(counts->pursue(counts->next_sum()));
  std::exchange(store->answer, {})(base::Error{base::Errc::unavailable, "it is away"});
  const control::WorkLoadReply load = counts->read().load({});
  EXPECT_EQ(std::tuple(load.receivers.at(0).waiting, load.partial.at(0).code),
            std::tuple(5U, "store"));
}

TEST_F(QueueCountsTest, GoesOnSoonAfterASlowSpellOfTheStore) {
  for (int sum = 0; sum < 8; ++sum) {
    counts->note_change();
    (void)counts->pursue(counts->next_sum());
    ASSERT_TRUE(answer(5, 2s)) << sum;
    clock.advance(1s);
  }
}

TEST_F(QueueCountsTest, ASumFromBeforeTheEndOfAnUpgradeStaysPartial) {
  is_upgrading = true;
  counts->tick(true);
  is_upgrading = false;
  ASSERT_TRUE(answer(1, 1s));
  EXPECT_EQ(counts->read().partial.at(0).code, "upgrade");
  counts->tick(true);
  ASSERT_TRUE(answer(2, 1ms));
  EXPECT_TRUE(counts->read().partial.empty());
}

class CountedPool : public testing::MailFixture {
 protected:
  CountedPool() : MailFixture({"n1", "n2", "n3"}) {}

  /// Its sum over all nodes. A frozen one shows what it would answer first.
  int gauge(const std::string& name) {
    const std::string series = "\ntroupe_work_" + name + R"({receiver="mail"} )";
    int sum = 0;
    for (const std::string& node : world.running()) {
      const std::string text = world.node(node).metrics();
      sum += std::stoi(text.substr(text.find(series) + series.size()));
    }
    return sum;
  }
};

TEST_F(CountedPool, AllViewsAgreeAndNameTheStageAtFault) {
  submit("parts", {"", "no font", "no font"});
  submit("join", {""}, {.after = {"parts"}});
  submit("report", {"", ""}, {.after = {"join"}});
  submit("later", {"", "", "", ""}, {.delay = 1h});
  submit("then", {""}, {.after = {"later"}});
  submit("long", {"hang"});
  settle();
  const auto expected = std::tuple(1, 4, 4, 3, 2);
  const auto figures = [](const auto& of) {
    return std::tuple<int, int, int, int, int>(of.running, of.scheduled, of.blocked,
                                               of.behind_failure, of.failed);
  };
  asked = "n3";
  const control::WhyReply why = ask(control::Why{.name = "mail"}).value();
  EXPECT_EQ(figures(why.work.value_or(control::ReceiverLoad{})), expected);
  EXPECT_THAT(why.verdict, ::testing::HasSubstr("is blocked behind 'parts'"));
  for (const std::uint32_t sample : {0U, 1U}) {
    const auto page = ask(control::ListWork{.with_totals = true, .sleeping_max = sample}).value();
    EXPECT_EQ(figures(page.receivers.at(0)), expected);
    EXPECT_EQ(std::tuple(page.total, page.has_true_totals), std::tuple(9, sample > 0));
  }
  EXPECT_EQ(std::tuple(gauge("running"), gauge("scheduled"), gauge("blocked"),
                       gauge("behind_failure"), gauge("failed")),
            expected);
  EXPECT_EQ(std::tuple(load().busy_workers, load().workers), std::tuple(1U, 12U));
  EXPECT_GT(load().typical_ms, 0);

  std::map<std::string, std::string> causes;
  control::ListBlockedBatches request{.limit = 1};
  do {
    const control::BlockedBatches page = ask(request).value();
    causes[page.batches.at(0).id] += page.batches.at(0).cause;
    request.after = page.next;
  } while (!request.after.empty());
  EXPECT_EQ(causes, (decltype(causes){{"join", "parts"}, {"report", "parts"}}));
}

using CrowdedPool = testing::MailFixture;

TEST_F(CrowdedPool, AnOverviewSamplesTheRowsAndCountsAllJobs) {
  for (int job = 0; job < 520; ++job) {
    submit(std::to_string(job), {"hang"});
  }
  for (const char* pool : {"", "mail"}) {
    const control::ListWork request{
        .filter = {.receiver = pool}, .with_totals = true, .sleeping_max = 2'000};
    const control::WorkPage page = ask(request).value();
    EXPECT_EQ(std::tuple(page.is_partial, page.has_true_totals, page.total, page.longest.size()),
              std::tuple(true, true, 520, 4U));
  }
}

TEST_F(CountedPool, IsExactAtOnceWhileSendersSleepAndWake) {
  for (std::uint64_t jobs = 1; jobs <= 8; ++jobs) {
    submit(std::to_string(jobs), {""}, {.delay = 1h});
    EXPECT_EQ(load().scheduled, jobs);
    world.run_for(400ms);
  }
  for (std::uint64_t jobs = 8; jobs > 0; --jobs) {
    ASSERT_TRUE(ask(control::ShowBatch{}, "1").ok());
    ASSERT_TRUE(ask(control::CancelBatch{}, std::to_string(jobs)).ok());
    EXPECT_EQ(load().scheduled, jobs - 1);
  }
}

TEST_F(CountedPool, MarksCountOnceWhileTheNodeInChargeFreezesOrLeaves) {
  submit("failed", {"no font"});
  settle();
  const auto watch = [this](int seconds) {
    for (int second = 0; second < seconds; ++second) {
      EXPECT_LE(gauge("failed"), 1);
      world.run_for(1s);
    }
    EXPECT_EQ(std::tuple(gauge("failed"), load().failed), std::tuple(1, 1U));
  };
  asked = "n3";
  world.freeze("n1");
  const control::WorkLoadReply silent = ask(control::WorkLoad{}).value();
  EXPECT_EQ(std::tuple(silent.receivers.at(0).failed, silent.partial.at(0).code),
            std::tuple(1U, "node"));
  watch(20);
  world.thaw("n1");
  watch(8);
  world.leave("n2");
  watch(8);
}

TEST_F(CountedPool, AStageIsStuckOnlyWhileTheSubmitterBeforeItIsSilent) {
  control::SubmitBatch part{.to = "mail", .message = "SendMail", .is_last = false, .retention = 6s};
  const auto health = [this] {
    const auto all = ask(control::WorkLoad{.receiver = "mail", .with_health = true}).value();
    EXPECT_EQ(
        ask(control::Why{.name = "mail"}).value().work.value_or(control::ReceiverLoad{}).health,
        all.receivers.at(0).health);
    return all.receivers.at(0).health;
  };
  part.after = ask(part, "parts").value().next;
  submit("join", {""}, {.after = {"parts"}});
  world.run_for(12s);
  EXPECT_EQ(std::tuple(gauge("behind_failure"), health()), std::tuple(1, "stuck"));
  EXPECT_EQ(ask(control::ListBlockedBatches{}).value().batches.at(0).cause, "parts");
  for (int empty_parts = 0; empty_parts < 3; ++empty_parts) {
    ASSERT_TRUE(ask(part, "parts").ok());
    settle();
    EXPECT_EQ(health(), "idle");
  }
}

TEST_F(CountedPool, ANumberedPoolHasItsOwnCountsOrSaysThatItLacksThem) {
  for (const std::string pool : {"tenant/7", "mail/7"}) {
    ASSERT_TRUE(ask(control::SteerPool{pool, true}).ok());
    settle();
    submit(pool, {"", ""}, {}, pool);
    submit(pool + "/later", {""}, {.delay = 1h}, pool);
  }
  settle();
  EXPECT_EQ(std::tuple(load("tenant/7").waiting, load("tenant/7").scheduled), std::tuple(2U, 1U));
  EXPECT_TRUE(ask(control::WorkLoad{.receiver = "tenant/7"}).value().partial.empty());
  EXPECT_EQ(ask(control::WorkLoad{.receiver = "mail/7"}).value().partial.at(0).code, "grouped");
}

TEST_F(CountedPool, ARunRemembersAFailedStageThatHasExpired) {
  const actors::ActorRef<actors::Protocol<control::SetSchedule, control::RunSchedule>> schedule{
      world.node("n1").find_any("system/schedule/a/b")};
  const control::SetSchedule terms{
      "mail", "SendMail", "0 3 * * 0", "UTC", {base::to_wire_by_name(testing::SendMail{})}};
  ASSERT_TRUE(world.finish(schedule.ask(terms, 30s)).ok());
  const auto run =
      world.finish(schedule.ask(control::RunSchedule{}, 30s)).value().status.runs.at(0);
  for (const std::string error : {"", "full"}) {
    const control::SubmitBatch stage{.to = "mail",
                                     .message = "SendMail",
                                     .messages = {base::to_wire_by_name(testing::SendMail{error})},
                                     .retention = 5s};
    ASSERT_TRUE(ask(stage, run.batch + "/0/disk-" + error).ok());
  }
  world.run_for(30s);
  EXPECT_EQ(ask(control::ListBatches{}).value().batches.size(), 1U);
  const auto check = ask(control::ListSchedules{.checked_runs = 1}).value().checks.at(0);
  EXPECT_EQ(std::tuple(check.trouble, check.runs.at(0).failed), std::tuple("", 1U));
  EXPECT_THAT(check.runs.at(0).stages.at(0).why, ::testing::HasSubstr("full"));
}

}  // namespace
}  // namespace troupe::node
