#include "jobs/batch/arrival_times.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

TEST(ArrivalTimes, EncloseTheTimeOfEachJobWithinTheirBound) {
  constexpr std::int64_t parts = 3'600;
  ArrivalTimes times;
  for (std::int64_t part = 0; part < parts; ++part) {
    times.add({static_cast<std::uint64_t>(part) + 1, part * 1'000, part * 1'000});
  }
  EXPECT_EQ(times.spans.size(), ArrivalTimes::spans_max);
  for (std::int64_t part = 0; part < parts; ++part) {
    const ArrivalTimes::Span span = *times.find(static_cast<std::uint64_t>(part));
    ASSERT_LE(span.first_ms, part * 1'000);
    ASSERT_GE(span.last_ms, part * 1'000);
    ASSERT_LE(span.last_ms - part * 1'000, (parts - part) * 200) << "a fifth of its age";
  }
  EXPECT_EQ(times.find(parts), nullptr);
  times.drop_before(parts);
  EXPECT_TRUE(times.spans.empty());
}

TEST(ArrivalTimes, StayInOrderWhenTheCalendarGoesBack) {
  ArrivalTimes times;
  times.add({5, 9'000, 9'000});
  times.add({7, 2'000, 2'000});
  EXPECT_EQ(times.find(6)->last_ms, 9'000);
}

}  // namespace
}  // namespace troupe::node
