#include "base/wake_signal.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <thread>

namespace troupe::base {
namespace {

using namespace std::chrono_literals;

TEST(WakeSignal, KeepsOneRaiseUntilItIsTaken) {
  WakeSignal signal;
  EXPECT_FALSE(signal.take());
  signal.raise();
  signal.raise();
  EXPECT_TRUE(signal.wait_for(1h));
  EXPECT_FALSE(signal.wait_for(1ms));
  EXPECT_FALSE(signal.wait_for(-1s));
}

TEST(WakeSignal, LosesNoRaiseBetweenTwoThreads) {
  constexpr int rounds = 2'000;
  WakeSignal ping;
  WakeSignal pong;
  int turns = 0;
  const auto await = [](WakeSignal& signal) {
    while (!signal.wait_for(Duration::max())) {
    }
  };
  std::thread other{[&] {
    for (int i = 0; i < rounds; ++i) {
      await(ping);
      ++turns;
      pong.raise();
    }
  }};
  for (int i = 0; i < rounds; ++i) {
    ping.raise();
    await(pong);
    EXPECT_EQ(turns, i + 1);
  }
  other.join();
}

}  // namespace
}  // namespace troupe::base
