#include "actors/durable/failed_attempts.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "actors/durable/testing/outbox_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

class SetbacksTest : public testing::OutboxTest {
 protected:
  [[nodiscard]] const JobOffer& offer() { return owner.requests.at(0).message->as<JobOffer>(); }
  void lose_worker() {
    ASSERT_TRUE(begin_job());
    while (outbox().running_jobs() > 0) {
      owner.run_for(1s);
      report(RunReport::State::unknown);
    }
  }
  /// Answers the three questions about left handlers.
  void tell_handlers(bool has_first_returned) {
    ASSERT_EQ(owner.requests.size(), left_handlers_max);
    for (bool has_returned = has_first_returned; !owner.requests.empty(); has_returned = false) {
      const testing::FakeOwner::Request request = owner.take_request();
      EXPECT_EQ(request.message->as<RunStep>().verb, RunStep::Verb::find);
      const RunReport at_work{RunReport::State::timed_out};
      request.on_reply(has_returned
                           ? Envelope::of(BlockKind::reply, message_type<Done>, Done{})
                           : Envelope::of(BlockKind::reply, message_type<RunReport>, at_work));
    }
    owner.run_for({});
  }
};

TEST_F(SetbacksTest, AJobWithThreeLeftHandlersWaitsUntilOneReturnsAlsoAfterARestart) {
  deliver({.backoff = 0s, .timeout = 1s}, true);
  for (std::size_t i = 0; i < left_handlers_max; ++i) {
    ASSERT_TRUE(begin_job());
    report(RunReport::State::timed_out);
  }
  tell_handlers(false);
  EXPECT_THAT(status().failure, HasSubstr("3 of its handlers still run"));
  owner.restart();
  tell_handlers(false);
  owner.run_for(1s);
  tell_handlers(true);
  EXPECT_EQ(offer().attempt, 4U);
}

TEST_F(SetbacksTest, AJobCountsItsLostWorkersAndPausesEverLongerAfterThree) {
  deliver({.backoff = 0s}, true);
  for (std::uint32_t losses = 0; losses < quick_losses_max; ++losses) {
    EXPECT_EQ(offer().losses, losses);
    lose_worker();
  }
  EXPECT_THAT(status().failure, HasSubstr("lost 3 times"));
  for (const base::Duration pause : {1min, 2min, 4min}) {
    owner.restart();
    owner.run_for(pause - 1s);
    EXPECT_TRUE(owner.requests.empty());
    owner.run_for(1s);
    lose_worker();
  }
  outbox().visit([this](const OutboxItem& item, std::string_view) {
    owner.handle([&] { EXPECT_TRUE(outbox().retry(item.key())); });
    return false;
  });
  EXPECT_EQ(offer().losses, 0U) << "the operator vouches for it";
  lose_worker();
  ASSERT_TRUE(begin_job());
  report(RunReport::State::failed);
  EXPECT_EQ(offer().losses, 0U) << "its last worker has survived it";
}

TEST_F(SetbacksTest, AStoppedJobWithLimitedAttemptsIsOfferedWithoutItsBackoff) {
  deliver({.attempts = 2, .backoff = 1h}, true);
  ASSERT_TRUE(begin_job());
  RunReport stopped{RunReport::State::failed};
  stopped.details.is_interrupted = true;
  owner.take_request().on_reply(
      Envelope::of(BlockKind::reply, message_type<RunReport>, std::move(stopped)));
  owner.run_for({});
  std::erase_if(owner.requests, [](const auto& request) { return request.to == "runner"; });
  EXPECT_EQ(offer().attempt, 2U);
  EXPECT_TRUE(offer().interrupted.has_value());
}

TEST(Setbacks, ThePauseAfterLossesOutgrowsAnyJob) {
  OutboxEntry entry;
  entry.setbacks.losses = 12;
  EXPECT_EQ(note_lost_run(entry, "lost").delay, 1024min);
  entry.setbacks.losses = 1'000;
  EXPECT_EQ(note_lost_run(entry, "lost").delay, 365 * 24h);
}

TEST(Setbacks, AJobRemembersTheLastSitesOfItsFailures) {
  OutboxEntry entry;
  for (const char site : std::string{"0123456789595"}) {
    RunReport report{RunReport::State::failed};
    report.details.site = std::string(1, site);
    (void)note_failed_run(entry, report);
  }
  EXPECT_THAT(entry.setbacks.failed_at,
              ::testing::ElementsAre("2", "3", "4", "6", "7", "8", "9", "5"));
}

}  // namespace
}  // namespace troupe::actors
