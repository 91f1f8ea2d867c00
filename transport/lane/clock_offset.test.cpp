#include "transport/lane/clock_offset.hpp"

#include <gtest/gtest.h>

namespace troupe::transport {
namespace {

using namespace std::chrono_literals;

base::TimePoint at(base::Duration time) {
  return base::TimePoint{time};
}

TEST(ClockOffset, FollowsTheFrameWithTheShortestWay) {
  ClockOffset offset;
  offset.note(at(100s), at(5s + 3ms));  // its clock is 95 s ahead
  EXPECT_EQ(offset.get(), -95s + 3ms);
  offset.note(at(101s), at(6s + 1ms));
  offset.note(at(101s + 1ms), at(7s));  // was held for a second
  EXPECT_EQ(offset.get(), -95s + 1ms);
}

TEST(ClockOffset, FollowsClocksThatDrift) {
  ClockOffset offset;
  offset.note(at(0s), at(0s));
  for (int second = 1; second <= 60; ++second) {  // theirs loses 1 ms a second
    offset.note(at(999ms * second), at(1s * second));
  }
  EXPECT_GE(offset.get(), 39ms);
  EXPECT_LE(offset.get(), 60ms);
}

TEST(ClockOffset, RisesWhenARoundTripShowsThatThePeersClockStoodStill) {
  ClockOffset offset;
  offset.note(at(0s), at(1ms));
  offset.note(at(500ms), at(2s + 1ms));  // it may have been under way for so long
  EXPECT_EQ(offset.get(), 1ms);
  offset.note(at(600ms), at(2101ms), at(2099ms));
  EXPECT_EQ(offset.get(), 1501ms);
}

TEST(ClockOffset, FollowsAClockThatIsSlowByATenthFromOneRoundTripToTheNext) {
  ClockOffset offset;
  for (int second = 0; second <= 60; ++second) {
    offset.note(at(900ms * second), at(1s * second + 1ms), at(1s * second - 1ms));
    EXPECT_EQ(offset.get(), 100ms * second + 1ms);
  }
}

TEST(ClockOffset, DoesNotRiseForASlowRoundTrip) {
  ClockOffset offset;
  offset.note(at(0s), at(1ms));
  offset.note(at(1s + 1ms), at(4s), at(1s));  // the answer was held
  offset.note(at(8s), at(8s + 2ms), at(5s));  // the question was held
  EXPECT_EQ(offset.get(), 1ms);
}

TEST(ClockOffset, KnowsTheOffsetAfterAPause) {
  ClockOffset offset;
  offset.note(at(0s), at(1ms));
  offset.note(at(40s), at(60s));  // this node was frozen for 20 s
  EXPECT_EQ(offset.get(), 1ms);
}

}  // namespace
}  // namespace troupe::transport
