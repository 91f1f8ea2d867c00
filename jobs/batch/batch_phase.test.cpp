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

TEST(BatchPhase, ShowsABatchWithTooManyResultsAsOverAndHidesNoFailure) {
  for (const std::uint64_t failed : {0U, 1U, 13U}) {
    const BatchFields batch{
        .status = {
            .id = "film", .size = 12, .replied = 13 - failed, .failed = failed, .is_closed = true}};
    EXPECT_EQ(batch.stored_status().ended(), 12U) << "released clients wait for exactly that";
    EXPECT_EQ(batch.stored_status().failed, std::min<std::uint64_t>(failed, 12));
  }
  const control::BatchStatus of_earlier_node{.size = 12, .replied = 13, .is_closed = true};
  EXPECT_TRUE(of_earlier_node.is_over());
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
