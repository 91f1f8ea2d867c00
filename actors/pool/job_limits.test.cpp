#include "actors/pool/job_limits.hpp"

#include <gtest/gtest.h>

namespace troupe::actors::detail {
namespace {

using namespace std::chrono_literals;

TEST(JobLimits, SpreadStartsEvenlyAndSaveNoneWhileIdle) {
  JobLimits limits{0, 10};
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
  EXPECT_TRUE((JobLimits{2, 0}.has_room(1)));
  EXPECT_FALSE((JobLimits{2, 0}.has_room(2)));
}

}  // namespace
}  // namespace troupe::actors::detail
