#include "jobs/admin/work_selection.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

WorkSelection cancel_of(control::WorkFilter filter) {
  return {{.filter = std::move(filter), .verb = WorkVerb::cancel}, {}};
}

TEST(WorkSelection, TakesEachNameWholeUnlessItEndsInAStar) {
  const control::WorkRow row{.kind = "job", .state = "waiting", .sender = "system/batch/film-10"};
  EXPECT_EQ(cancel_of({.batch = "film-1"}).test(row), WorkSelection::Match::no);
  EXPECT_FALSE(cancel_of({.batch = "film-1"}).wants_sender(row.sender));
  EXPECT_EQ(cancel_of({.batch = "film-10"}).test(row), WorkSelection::Match::yes);
  EXPECT_EQ(cancel_of({.sender = "system/batch/film-1"}).test(row), WorkSelection::Match::no);
  EXPECT_EQ(cancel_of({.sender = "system/batch/film-1*"}).test(row), WorkSelection::Match::yes);
}

TEST(WorkSelection, TakesNoWorkForNewThatWaitsForItsTime) {
  const WorkSelection recent = cancel_of({.newer_ms = 1'000});
  EXPECT_EQ(recent.test({.kind = "job", .state = "waiting"}), WorkSelection::Match::yes);
  EXPECT_EQ(recent.test({.kind = "job", .state = "scheduled"}), WorkSelection::Match::no);
  EXPECT_EQ(recent.test({.kind = "job", .state = "blocked"}), WorkSelection::Match::no);
  EXPECT_EQ(recent.test({.kind = "reminder", .state = "waiting"}), WorkSelection::Match::no);
}

TEST(WorkSelection, RefusesTheFieldsOfEndedJobs) {
  EXPECT_NE(check_selection({.state = "failed"}, {}), "");
  EXPECT_NE(check_selection({.since = base::WallTime{}}, {}), "");
  EXPECT_NE(check_selection({.until = base::WallTime{}}, {}), "");
}

TEST(WorkSelection, CountsTheJobsInBackoffInADryRunToo) {
  const WorkSelection planned{{.verb = WorkVerb::retry, .is_dry_run = true}, {}};
  EXPECT_TRUE(planned.wants_backoff_jobs());
  EXPECT_FALSE(planned.changes());
}

}  // namespace
}  // namespace troupe::node
