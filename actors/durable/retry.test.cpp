#include "actors/durable/retry.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

using Kind = AskError::Kind;
using base::Outcome;

TEST(Retry, DecidesWhatFollowsAFailedDelivery) {
  testing::FakeOwner owner;
  const AskError nobody{Kind::not_run, Outcome::no_such_actor};
  const AskError stateless{Kind::not_run, Outcome::refused, "", takes_jobs_code};
  const AskError cannot_start = AskError::of_exception(Kind::not_run, "");
  const struct {
    AskError error;
    bool may_have_arrived;
    StoredDelivery content;
    AfterFailure next;
  } table[] = {
      {nobody, false, {}, AfterFailure::give_back},
      {nobody, true, {}, AfterFailure::check_receiver},
      {nobody.passed_on(), false, {}, AfterFailure::try_again},
      {{Kind::not_run, Outcome::stopped}, false, {}, AfterFailure::try_again},
      {{Kind::not_run, Outcome::stopped}, false, {.is_recalled = true}, AfterFailure::give_back},
      {{Kind::may_have_run, Outcome::expired},
       true,
       {.is_recalled = true},
       AfterFailure::try_again},
      {cannot_start, true, {}, AfterFailure::try_again},
      {cannot_start, true, {.is_recalled = true}, AfterFailure::check_receiver},
      {stateless, true, {.is_idempotent = true}, AfterFailure::send_as_job},
      {stateless.passed_on(), true, {.is_idempotent = true}, AfterFailure::try_again},
      {stateless, false, {}, AfterFailure::give_back},
  };
  for (const auto& row : table) {
    const OutboxEntry entry{
        .to = owner.find("a"), .content = row.content, .may_have_arrived = row.may_have_arrived};
    EXPECT_EQ(after_failure(row.error, entry, true), row.next) << &row - table;
  }
}

TEST(Retry, OnlyAttemptsLengthenTheSendersBackoff) {
  base::Random random{1};
  OutboxEntry entry{.backoff = 1h};
  for (int i = 0; i < 20; ++i) {
    note_failure(entry, {FailureKind::unavailable, "away"}, {}, random);
    EXPECT_LE(entry.retry.pause, 10s);
  }
  for (const base::Duration expected : {1h, 2h, 4h, 8h, 10h, 10h}) {
    ++entry.runs;
    note_failure(entry, {FailureKind::attempt, "a bug"}, {}, random);
    EXPECT_GE(entry.retry.pause, expected * 4 / 5);
    EXPECT_LE(entry.retry.pause, std::min<base::Duration>(expected * 6 / 5, 10h));
    EXPECT_TRUE(is_worth_saving(entry.retry, FailureKind::attempt));
  }
}

TEST(Retry, NoCalendarLengthensAStoredPause) {
  const base::WallTime now{1000h};
  RetryState retry{.not_before = now + 1s, .pause = 2s};
  EXPECT_FALSE(bound_pause(retry, now, 10s));
  retry.not_before = now + 24h;
  EXPECT_TRUE(bound_pause(retry, now, 10s));
  EXPECT_EQ(retry.not_before, now + 2s);
  retry = {.not_before = now + 24h};  // of an earlier release
  EXPECT_TRUE(bound_pause(retry, now, 10s));
  EXPECT_EQ(retry.not_before, now + 10s);
}

TEST(Retry, CutsAReasonBetweenCharacters) {
  std::string euros;
  for (int i = 0; i < 1'000; ++i) {
    euros += "€";
  }
  EXPECT_EQ(cut_reason("short"), "short");
  EXPECT_EQ(cut_reason(euros), euros.substr(0, 1'020) + "...");
}

}  // namespace
}  // namespace troupe::actors
