#include "actors/jobs/job_limits.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

TEST(JobLimits, SpreadStartsEvenlyAndSaveNoneWhileIdle) {
  JobLimits limits;
  limits.set({.per_second = 10});
  const base::TimePoint start{1h};
  limits.note_start(start);
  EXPECT_EQ(limits.next_start(), start + 100ms);
  limits.note_start(start + 102ms);
  EXPECT_EQ(limits.next_start(), start + 200ms) << "a late timer does not lower the rate";
  limits.note_start(start + 1min);
  EXPECT_EQ(limits.next_start(), start + 1min + 100ms);
  limits.take_start_back();
  EXPECT_EQ(limits.next_start(), start + 1min);
}

TEST(JobLimits, AreOffAtZero) {
  JobLimits none;
  none.note_start(base::TimePoint{1h});
  EXPECT_EQ(none.next_start(), base::TimePoint{});
  EXPECT_TRUE(none.has_room(1'000'000));
  none.set({.running_max = 2});
  EXPECT_TRUE(none.has_room(1));
  EXPECT_FALSE(none.has_room(2));
}

TEST(JobLimits, RememberTheLastStartWhileNobodyAsksForARate) {
  JobLimits limits;
  limits.set({.per_second = 0.1});
  limits.note_start(base::TimePoint{1h});
  limits.set({});
  limits.set({.per_second = 0.1});
  EXPECT_EQ(limits.next_start(), base::TimePoint{1h + 10s});
}

}  // namespace
}  // namespace troupe::actors
