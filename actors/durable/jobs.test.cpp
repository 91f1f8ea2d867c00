#include "actors/durable/jobs.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"
#include "actors/durable/testing/outbox_test.hpp"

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

TEST_F(JobsTest, OneThatPausesHoldsUpNoOther) {
  deliver({.backoff = 1h}, true);
  ASSERT_TRUE(begin_job());
  report(RunReport::State::failed);
  deliver({}, true);
  EXPECT_TRUE(begin_job());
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

TEST_F(JobsTest, EndAlthoughTheirRunnerKnowsNoTimeLimitAndNoCancel) {
  deliver({.attempts = 1, .timeout = 1min}, true);
  ASSERT_TRUE(begin_job());
  report(RunReport::State::running);
  owner.run_for(2min);
  report(RunReport::State::running);
  deliver({}, true);
  ASSERT_TRUE(begin_job());
  owner.requests.clear();
  owner.handle([this] { outbox().cancel(message_type<testing::Coin>.id, ""); });
  EXPECT_TRUE(owner.requests.at(0).message->as<RunStep>().is_cancelled);
  report(RunReport::State::running);
  EXPECT_EQ(owner.reasons,
            (std::vector{Undelivered::Reason::timed_out, Undelivered::Reason::cancelled}));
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

}  // namespace
}  // namespace troupe::actors
