#include "transport/zmq/zmq_duty.hpp"

#include <gtest/gtest.h>
#include <poll.h>

namespace troupe::transport {
namespace {

bool is_ringing(const ZmqDuty& duty) {
  pollfd bell{.fd = duty.bell(), .events = POLLIN, .revents = 0};
  return ::poll(&bell, 1, 0) == 1;
}

TEST(ZmqDuty, KeepsAWakeForTheWorkerThatTakesOver) {
  ZmqDuty duty;
  ASSERT_FALSE(duty.begin()) << "the transport's own thread waits";
  // The worker comes again and is woken, but gets no core until that thread has heard the bell.
  duty.wake();
  duty.silence();
  ASSERT_TRUE(duty.give_up());
  ASSERT_TRUE(duty.begin());
  EXPECT_TRUE(is_ringing(duty));
}

TEST(ZmqDuty, StaysQuietWhileNoWorkerWantsToWait) {
  ZmqDuty duty;
  duty.wake();
  duty.silence();
  EXPECT_FALSE(duty.give_up());
  EXPECT_FALSE(is_ringing(duty));
}

}  // namespace
}  // namespace troupe::transport
