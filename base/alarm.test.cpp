#include "base/alarm.hpp"

#include <gtest/gtest.h>

#include <chrono>

namespace troupe::base {
namespace {

using namespace std::chrono_literals;

TEST(Alarm, RingsOnceForAReasonThatIsLeft) {
  const ManualClock clock;
  Alarm alarm{clock, 1h};
  alarm.shorten_delay(0s);
  alarm.set(Alarm::Reason::busy_workers);
  alarm.set(Alarm::Reason::unattended_sockets);
  alarm.cancel(Alarm::Reason::busy_workers);
  EXPECT_TRUE(alarm.wait_for(Duration::max()));
  EXPECT_FALSE(alarm.wait_for(1ms));
}

TEST(Alarm, StaysSilentOnceAllReasonsAreCancelled) {
  const ManualClock clock;
  Alarm alarm{clock, 1ns};
  alarm.set(Alarm::Reason::busy_workers);
  alarm.cancel(Alarm::Reason::busy_workers);
  EXPECT_FALSE(alarm.wait_for(1ms));
}

TEST(Alarm, RingsAtOnceIfItIsSetOftenInOneDelay) {
  ManualClock clock;
  Alarm alarm{clock, 1h};
  const auto set_and_cancel = [&](unsigned times) {
    for (unsigned i = 0; i < times; ++i) {
      alarm.set(Alarm::Reason::busy_workers);
      alarm.cancel(Alarm::Reason::busy_workers);
    }
  };
  set_and_cancel(Alarm::sets_max);
  clock.advance(1h);
  set_and_cancel(Alarm::sets_max);
  EXPECT_FALSE(alarm.wait_for(1ms));
  set_and_cancel(Alarm::sets_max);
  EXPECT_TRUE(alarm.wait_for(Duration::max()));
}

}  // namespace
}  // namespace troupe::base
