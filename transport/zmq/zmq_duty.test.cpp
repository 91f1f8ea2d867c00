#include "transport/zmq/zmq_duty.hpp"

#include <gtest/gtest.h>
#include <poll.h>

#include <atomic>
#include <chrono>
#include <thread>

#include "base/random.hpp"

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

TEST(ZmqDuty, PromisesNoAlarmWhileItsThreadWaitsForTheSockets) {
  ZmqDuty duty;
  EXPECT_FALSE(duty.set_alarm());
}

// A lost wake-up makes it hang.
TEST(ZmqDuty, WatchesTheWorkersAndTheSocketsWhereverAWorkerPauses) {
  base::Random random{1};
  const auto pause = [&] {
    // Up to three rounds, so that the thread may fall asleep.
    (void)::poll(nullptr, 0, random.chance(0.5) ? 0 : static_cast<int>(random.below(30)));
  };
  for (int i = 0; i < 20; ++i) {
    ZmqDuty duty;
    std::atomic<int> alarms{0};
    duty.set_watchdog(std::chrono::microseconds{50}, [&] { ++alarms, alarms.notify_one(); });
    ASSERT_FALSE(duty.begin());
    ASSERT_TRUE(duty.give_up());
    ASSERT_TRUE(duty.begin());
    std::thread watchdog{[&] { duty.patrol(); }};
    pause();
    EXPECT_TRUE(duty.set_alarm());
    alarms.wait(0);
    pause();
    duty.end();
    pause();
    if (const int before = alarms; duty.set_alarm()) {
      alarms.wait(before);
    }
    watchdog.join();
    EXPECT_TRUE(duty.is_attended());
  }
}

}  // namespace
}  // namespace troupe::transport
