#include "transport/zmq/spinner.hpp"

#include <gtest/gtest.h>

namespace troupe::transport {
namespace {

using namespace std::chrono_literals;

struct SpinnerTest : ::testing::Test {
  struct Event {
    base::Duration after = 100us;
    std::uint64_t sent = 1;
    std::uint64_t received = 1;
    std::uint64_t bytes = 100;
    base::Duration yield = 10us;
  };

  /// Returns how long these waits have spun.
  base::Duration wait(int count, const Event& event) {
    base::Duration spun{};
    for (int i = 0; i < count; ++i) {
      const base::TimePoint due = clock.now() + event.after;
      spinner.spin([&] {
        clock.advance(event.yield);
        spun += event.yield;
        return clock.now() >= due;
      });
      clock.set(std::max(clock.now(), due));
      totals.records_sent += event.sent;
      totals.records_received += event.received;
      totals.bytes_received += event.bytes;
      spinner.note_wait(clock.now(), totals);
    }
    return spun;
  }

  base::ManualClock clock;
  Spinner spinner{clock};
  TransportCounters totals;
};

TEST_F(SpinnerTest, SpinsOnlyWhileExchangesFollowClosely) {
  EXPECT_EQ(wait(Spinner::exchanges_min, {}), 0us);
  EXPECT_EQ(wait(10, {}), 1ms);
  EXPECT_EQ(wait(100, {.after = 5ms}), Spinner::spin_max);
  spinner.add_to(totals);
  EXPECT_EQ(totals.spins, 11U);
  EXPECT_EQ(totals.spins_missed, 1U);
  EXPECT_EQ(totals.spin_time, 1ms + Spinner::spin_max);
}

TEST_F(SpinnerTest, NeverSpinsForRareRequestsThatTakeSeveralExchanges) {
  for (int request = 0; request < 20; ++request) {
    EXPECT_EQ(wait(10, {}), 0us);
    EXPECT_EQ(wait(1, {.after = 4ms}), 0us);
  }
}

TEST_F(SpinnerTest, NeverSpinsForStreamsOrDistantPeers) {
  EXPECT_EQ(wait(100, {.sent = 0}), 0us);
  EXPECT_EQ(wait(100, {.bytes = 60'000}), 0us);
  EXPECT_EQ(wait(100, {.after = 300us}), 0us);
}

TEST_F(SpinnerTest, ForgivesOneLateReplyButNotMany) {
  wait(100, {});
  wait(1, {.after = 500us});
  EXPECT_EQ(wait(10, {}), 1ms);
  EXPECT_EQ(wait(100, {.after = 500us}), 3 * Spinner::spin_max);
}

TEST_F(SpinnerTest, IsNotKeptSpinningByOtherEvents) {
  wait(100, {});
  EXPECT_EQ(wait(100, {.received = 0}), Spinner::spin_max);
}

TEST_F(SpinnerTest, PausesWhenAnotherThreadNeedsTheCore) {
  wait(100, {});
  EXPECT_EQ(wait(1, {.yield = 3ms}), 3ms);
  EXPECT_EQ(wait(30 * Spinner::pause_factor, {}), 0us);
  EXPECT_EQ(wait(1, {}), 100us);
}

TEST_F(SpinnerTest, SpinsAgainSoonAfterTheProcessWasFrozen) {
  wait(100, {});
  wait(1, {.yield = 1h});
  clock.advance(Spinner::pause_max);
  EXPECT_EQ(wait(Spinner::exchanges_min + 1, {}), 100us);
}

}  // namespace
}  // namespace troupe::transport
