#include "actors/durable/jobs.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"
#include "actors/durable/testing/outbox_test.hpp"
#include "actors/state/job_context.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class JobsTest : public testing::OutboxTest {};

TEST_F(JobsTest, BeginAsOftenAsTheirAttemptsAllow) {
  deliver({.attempts = 2}, true);
  for (const auto state : {RunReport::State::not_begun, RunReport::State::failed,
                           RunReport::State::not_begun, RunReport::State::failed}) {
    ASSERT_TRUE(begin_job());
    owner.restart();
    report(state, "a bug");
    owner.run_for(2s);
  }
  EXPECT_EQ(owner.notices,
            std::vector<std::string>{"Undelivered: all 2 attempts have failed: a bug"});
  EXPECT_TRUE(owner.requests.empty());
}

/// The job of a batch, whose first save takes long.
class UnstoredJob : public testing::OutboxTest {
 protected:
  void submit(const DeliveryOptions& options) {
    owner.is_store_slow = true;
    owner.handle([&] {
      outbox().add(owner.find("b"), *testing::coin(7), options,
                   {.is_idempotent = true, .lacks_state = true, .tag = 1});
    });
  }
  void ask_to_begin() {
    const DeliverySerial job = owner.take_request().message->as<JobOffer>().job.key.serial();
    owner.handle([&] {
      outbox().permit({RunStep::Verb::begin, 5, job, owner.find("runner")},
                      {{&worker, {1}}, false, base::time_never});
    });
  }
  void store() {
    owner.is_store_slow = false;
    owner.handle([] {});
  }

  testing::FakeSink& worker = owner.sink("worker");
};

TEST_F(UnstoredJob, IsOfferedButBeginsOnlyWhenItIsStored) {
  submit({.attempts = 3});
  ask_to_begin();
  EXPECT_TRUE(worker.got.empty());
  store();
  ASSERT_EQ(worker.got.size(), 1U);
  EXPECT_EQ(worker.got[0]->kind, BlockKind::reply);
  EXPECT_EQ(owner.requests.size(), 1U) << "one await, and no second offer";
  report(RunReport::State::replied);
  EXPECT_EQ(owner.notices, std::vector<std::string>{"Replied"});
}

TEST_F(UnstoredJob, IsOfferedOnce) {
  submit({.attempts = 3});
  EXPECT_EQ(owner.requests.size(), 1U);
  store();
  EXPECT_EQ(owner.requests.size(), 1U);
}

TEST_F(UnstoredJob, IsNotOfferedIfItsPermitWouldNotWaitForTheStore) {
  submit({});
  EXPECT_TRUE(owner.requests.empty());
  store();
  EXPECT_EQ(owner.requests.size(), 1U);
}

TEST_F(UnstoredJob, NeverBeginsAfterACancel) {
  submit({.attempts = 3});
  const OutboxItem::Key key{owner.requests.at(0).message->as<JobOffer>().job.key.serial(), 0};
  owner.handle([&] { EXPECT_TRUE(outbox().cancel(key)); });
  ask_to_begin();
  store();
  EXPECT_EQ(worker.got.at(0)->kind, BlockKind::failure);
  EXPECT_EQ(owner.reasons, std::vector{Undelivered::Reason::cancelled});
}

TEST_F(JobsTest, ThatRunLetFewLargeBodiesQueueBeforeTheirSaves) {
  const auto holds_mailbox_after_4_mib = [this] {
    owner.is_store_slow = true;
    owner.handle([this] {
      outbox().add(owner.find("c"), {"Film", 1, 0, base::to_wire(base::Bytes(4U << 20U))}, {},
                   {.is_idempotent = true, .lacks_state = true});
    });
    const bool holds = outbox().needs().holds_mailbox;
    owner.is_store_slow = false;
    owner.handle([] {});
    EXPECT_FALSE(outbox().needs().holds_mailbox);
    return holds;
  };
  deliver({}, true);
  EXPECT_FALSE(holds_mailbox_after_4_mib());
  ASSERT_TRUE(begin_job());
  EXPECT_TRUE(holds_mailbox_after_4_mib());
}

TEST_F(JobsTest, OneThatPausesHoldsUpNoOther) {
  deliver({.backoff = 1h}, true);
  ASSERT_TRUE(begin_job());
  report(RunReport::State::failed);
  deliver({}, true);
  EXPECT_TRUE(begin_job());
}

TEST_F(JobsTest, ThatAFullPoolRefusesAreOfferedAgainWhenAnotherOneBegins) {
  for (int i = 0; i < 5; ++i) {
    deliver({}, true);
  }
  ASSERT_EQ(owner.requests.size(), 5U);
  for (; owner.requests.size() > 1; owner.requests.pop_back()) {
    owner.requests.back().fail({AskError::Kind::not_run, base::Outcome::mailbox_full});
  }
  owner.run_for(1min);
  ASSERT_EQ(owner.requests.size(), 1U);
  ASSERT_TRUE(begin_job());
  owner.run_for({});
  const auto is_offer = [](const auto& each) {
    return each.message->type == &message_type<JobOffer>;
  };
  EXPECT_EQ(std::ranges::count_if(owner.requests, is_offer), 2);
}

TEST_F(JobsTest, EachRecallTakesAnotherOne) {
  deliver({}, true);
  deliver({}, true);
  ASSERT_TRUE(begin_job());
  for (int i = 0; i < 2; ++i) {
    owner.handle([this] { EXPECT_EQ(outbox().recall("b").value_or(OutboxStatus{}).count, 2U); });
  }
  EXPECT_EQ(owner.notices, std::vector<std::string>{"Undelivered: an operator has recalled it"});
  EXPECT_FALSE(begin_job()) << "the first one runs, and the second one has ended";
}

TEST_F(JobsTest, KeepTheirTermsAcrossARestart) {
  deliver({.timeout = 1min, .priority = -3, .key = "film"}, true);
  owner.restart();
  EXPECT_EQ(owner.take_request().message->as<JobOffer>().terms, (DeliveryTerms{1min, -3, "film"}));
  owner.handle([this] { outbox().cancel(message_type<testing::Coin>.id, "film"); });
  EXPECT_EQ(owner.notices, std::vector<std::string>{"Undelivered: its sender has cancelled it"});
}

TEST_F(JobsTest, LeaveTheTimeLimitToTheirRunner) {
  deliver({.attempts = 1, .timeout = 1min}, true);
  ASSERT_TRUE(begin_job());
  owner.run_for(1h);
  report(RunReport::State::running);
  report(RunReport::State::replied);
  EXPECT_TRUE(owner.notices.empty());
  EXPECT_EQ(outbox().size(), 0U);
}

TEST_F(JobsTest, OutlastASlowOrFullLinkButNotTheirRunner) {
  using Kind = AskError::Kind;
  const auto fail_awaits = [this](int count, const AskError& error) {
    for (int i = 0; i < count; ++i) {
      owner.take_request().on_reply(failure_envelope(error));
      owner.run_for(1s);
    }
  };
  deliver({.attempts = 1}, true);
  ASSERT_TRUE(begin_job());
  fail_awaits(100, {Kind::may_have_run, base::Outcome::expired});
  fail_awaits(100, {Kind::not_run, base::Outcome::mailbox_full});
  fail_awaits(100, {Kind::may_have_run, base::Outcome::refused, "", base::Errc::unavailable});
  EXPECT_TRUE(owner.notices.empty());
  fail_awaits(16, {Kind::may_have_run, base::Outcome::node_lost});
  EXPECT_EQ(owner.reasons, std::vector{Undelivered::Reason::attempts_used});
}

TEST_F(JobsTest, TakeNoPauseFromTheTextOfAnAttemptThatFailed) {
  deliver({.backoff = 1h}, true);
  ASSERT_TRUE(begin_job());
  report(RunReport::State::failed, RetryAfter{1s}.what());
  owner.run_for(1min);
  EXPECT_TRUE(owner.requests.empty());
}

TEST_F(JobsTest, BeginOnlyByAnOfferOfTheirNextAttemptForAWorkerThatStillWaits) {
  deliver({}, true);
  const DeliverySerial job = owner.requests.at(0).message->as<JobOffer>().job.key.serial();
  ASSERT_TRUE(begin_job());
  report(RunReport::State::failed);
  owner.run_for(2s);
  testing::FakeSink& worker = owner.sink("worker");
  const auto is_permitted = [&](std::uint32_t attempt, base::TimePoint deadline) {
    owner.handle([&] {
      outbox().permit({.run = 6, .job = job, .runner = owner.find("runner"), .attempt = attempt},
                      {{&worker, {1}}, false, deadline});
    });
    return worker.got.back()->kind == BlockKind::reply;
  };
  EXPECT_FALSE(is_permitted(1, base::time_never));
  EXPECT_FALSE(is_permitted(2, owner.time.now() - 1s));
  EXPECT_TRUE(is_permitted(2, base::time_never));
}

TEST_F(JobsTest, StoreAnAttemptBeforeAHandlerSeesItsNumber) {
  testing::FakeSink& worker = owner.sink("worker");
  for (const bool shows_attempt : {true, false}) {
    deliver({}, true);
    const DeliverySerial job = owner.requests.back().message->as<JobOffer>().job.key.serial();
    worker.got.clear();
    owner.handle([&] {
      outbox().permit(
          {.run = 6, .job = job, .runner = owner.find("runner"), .shows_attempt = shows_attempt},
          {{&worker, {1}}, false, base::time_never});
      EXPECT_EQ(worker.got.empty(), shows_attempt);
    });
    EXPECT_EQ(worker.got.size(), 1U);
  }
}

TEST_F(JobsTest, TellARunnerWhetherTheyNeedItsReport) {
  deliver({}, true);
  const DeliverySerial job = owner.requests.at(0).message->as<JobOffer>().job.key.serial();
  ASSERT_TRUE(begin_job());
  testing::FakeSink& runner = owner.sink("runner");
  for (const std::uint64_t run : {4, 5}) {
    owner.handle([&] {
      outbox().answer_inquiry({RunStep::Verb::inquire, run, job},
                              {{&runner, {1}}, false, base::time_never});
    });
    EXPECT_EQ(runner.got.back()->kind, run == 5 ? BlockKind::failure : BlockKind::reply);
  }
}

TEST_F(JobsTest, ARetryEndsThePause) {
  deliver({.backoff = 1h}, true);
  ASSERT_TRUE(begin_job());
  report(RunReport::State::failed);
  OutboxItem::Key key;
  outbox().visit([&](const OutboxItem& item, std::string_view) {
    key = item.key();
    return true;
  });
  owner.handle([&] { EXPECT_TRUE(outbox().retry(key)); });
  EXPECT_TRUE(begin_job());
  owner.handle([&] { EXPECT_FALSE(outbox().retry(key)); });
}

/// A batch whose jobs are all offered.
class JobGroups : public testing::OutboxTest {
 protected:
  JobGroups() {
    owner.handle([this] {
      for (std::uint64_t tag = 1; tag <= 200; ++tag) {
        outbox().add(owner.find("b"), *testing::coin(7), {.attempts = 3, .key = "all"},
                     {.is_idempotent = true, .lacks_state = true, .tag = tag});
      }
    });
  }
  /// These two leave the batch no turn.
  void ask_to_begin_all() {
    for (const auto& offer : std::exchange(owner.requests, {})) {
      const DeliverySerial job = offer.message->as<JobOffer>().job.key.serial();
      outbox().permit({RunStep::Verb::begin, 5, job, owner.find("runner")},
                      {{&owner.sink("worker"), {1}}, false, base::time_never});
    }
  }
  void report_all() {
    for (const auto& request : std::exchange(owner.requests, {})) {
      request.on_reply(Envelope::of(BlockKind::reply, message_type<RunReport>,
                                    RunReport{RunReport::State::replied}));
    }
  }
  [[nodiscard]] auto answers(BlockKind kind) {
    return std::ranges::count(owner.sink("worker").got, kind,
                              [](const Envelope& answer) { return answer->kind; });
  }
};

TEST_F(JobGroups, ShareTheirSaves) {
  const std::uint64_t before = owner.disk.state.version;
  ask_to_begin_all();
  owner.run_for({});
  EXPECT_EQ(answers(BlockKind::reply), 200);
  report_all();
  owner.run_for({});
  EXPECT_EQ(owner.disk.state.version, before + 4);
  EXPECT_EQ(owner.notices.size(), 200U);
  EXPECT_TRUE(owner.disk.state.entries.empty());
}

TEST_F(JobGroups, BeginOnlyWhenTheirAttemptsAreStored) {
  owner.is_store_slow = true;
  ask_to_begin_all();
  owner.run_for({});
  EXPECT_TRUE(owner.sink("worker").got.empty());
}

TEST_F(JobGroups, NeverBeginAfterACancel) {
  ask_to_begin_all();
  owner.handle([this] { outbox().cancel(message_type<testing::Coin>.id, "all"); });
  EXPECT_EQ(answers(BlockKind::failure), 200);
}

TEST_F(JobGroups, AreRefusedWhenTheirSenderStops) {
  ask_to_begin_all();
  outbox().stop();
  ASSERT_EQ(answers(BlockKind::failure), 200);
  EXPECT_EQ(detail::error_of(owner.sink("worker").got.back()).kind, AskError::Kind::not_run);
}

TEST_F(JobGroups, LoseNoResultIfTheBatchThrowsInTheMiddle) {
  ask_to_begin_all();
  owner.run_for({});
  owner.throwing_notice = 50;
  report_all();
  owner.run_for(1min);
  EXPECT_EQ(outbox().size(), 128U) << "the first group is rolled back as a whole";
  report_all();
  owner.run_for({});
  EXPECT_TRUE(owner.disk.state.entries.empty());
}

}  // namespace
}  // namespace troupe::actors
