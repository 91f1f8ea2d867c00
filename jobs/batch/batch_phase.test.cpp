#include "jobs/batch/batch_phase.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

using State = BatchStanding::State;

TEST(BatchPhase, ReleasesNoFollowerOfABatchThatWasCutShortUntilItsLastPartComes) {
  BatchFields batch{.status = {.id = "film", .size = 5, .replied = 5}};
  EXPECT_EQ(phase_of(batch), BatchPhase::open);
  cancel_batch(batch);
  EXPECT_FALSE(takes_jobs(phase_of(batch)));
  revive_batch(batch);
  EXPECT_EQ(phase_of(batch), BatchPhase::cut_short);
  EXPECT_TRUE(batch.is_finished());
  EXPECT_EQ(batch.standing_at({}).state, State::working);
  extend_batch(batch);
  EXPECT_EQ(phase_of(batch), BatchPhase::open);
  complete_batch(batch);
  EXPECT_EQ(batch.standing_at({}).state, State::succeeded);
}

TEST(BatchPhase, ReleasesTheFollowersOfAnAcceptedBatchButDoesNotCallItASuccess) {
  BatchFields batch{.status = {.id = "film", .size = 1, .failed = 1, .is_closed = true}};
  accept_batch(batch);
  EXPECT_EQ(batch.standing_at({}).state, State::succeeded);
  EXPECT_FALSE(has_succeeded(batch));
  EXPECT_TRUE(batch.needs_earlier_stages());
  revive_batch(batch);
  EXPECT_EQ(batch.standing_at({}).state, State::failed);
}

TEST(BatchPhase, NamesABrokenInvariant) {
  BatchFields batch{.status = {.id = "film", .size = 3, .replied = 1}, .inputs = {.end = 2}};
  EXPECT_TRUE(check_invariants(batch).ok());
  ++batch.status.replied;
  EXPECT_EQ(check_invariants(batch).error().context, "a job has one place or one result");
}

}  // namespace
}  // namespace troupe::node
