#include "node/process/stop_signals.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <vector>

namespace troupe::node {
namespace {

StopSignals::Signal sent_directly(int ms, int number = SIGTERM) {
  return {number, false, base::TimePoint{std::chrono::milliseconds{ms}}};
}

StopSignals::Signal passed_on(int ms, int number = SIGTERM) {
  return {number, true, base::TimePoint{std::chrono::milliseconds{ms}}};
}

/// The position of the first signal that counts as a second request, or 0.
int second_request_among(const std::vector<StopSignals::Signal>& signals) {
  StopSignals all;
  int position = 0;
  for (const StopSignals::Signal& signal : signals) {
    ++position;
    if (all.note(signal)) {
      return position;
    }
  }
  EXPECT_EQ(all.first(), signals.front().number);
  return 0;
}

TEST(StopSignals, CountsASignalAndItsCopiesOnce) {
  EXPECT_EQ(second_request_among({sent_directly(0), passed_on(900)}), 0) << "to a process group";
  EXPECT_EQ(second_request_among({passed_on(0), sent_directly(900)}), 0) << "to each process";
  EXPECT_EQ(second_request_among({sent_directly(0), passed_on(200), passed_on(210)}), 0)
      << "also to the parent of the witness";
  EXPECT_EQ(second_request_among({sent_directly(0), sent_directly(5'000, SIGHUP)}), 0);
}

TEST(StopSignals, NoticesASecondRequest) {
  EXPECT_EQ(second_request_among({sent_directly(0, SIGINT), sent_directly(100, SIGINT)}), 2);
  EXPECT_EQ(second_request_among({passed_on(0), passed_on(100)}), 2);
  EXPECT_EQ(second_request_among({sent_directly(0), passed_on(1), sent_directly(100)}), 3);
  EXPECT_EQ(second_request_among({sent_directly(0), passed_on(1'100)}), 2);
  EXPECT_EQ(second_request_among({sent_directly(0), passed_on(0, SIGINT)}), 2);
  EXPECT_EQ(second_request_among({sent_directly(0, SIGHUP), sent_directly(0)}), 2);
}

}  // namespace
}  // namespace troupe::node
