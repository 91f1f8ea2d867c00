#include "actors/cell/absent_receivers.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

TEST(AbsentReceivers, LetOneSenderTryAtATimeAndAllFollowOnceItStays) {
  base::ManualClock clock;
  Timers timers;
  AbsentReceivers absent{clock, timers};
  const auto run_for = [&](base::Duration time) {
    for (const base::TimePoint end = clock.now() + time; clock.now() < end; clock.advance(50ms)) {
      timers.run_due(clock.now());
    }
  };
  bool is_there = false;
  int tries = 0;
  int arrived = 0;
  std::vector<std::shared_ptr<void>> places;
  std::function<void()> try_again = [&] {
    ++tries;
    if (is_there) {
      ++arrived;
    } else {
      places.push_back(absent.wait("pool", try_again));
    }
  };
  for (int i = 0; i < 10'000; ++i) {
    places.push_back(absent.wait("pool", try_again));
    (void)absent.wait("pool", [] { ADD_FAILURE() << "its sender has left"; });
  }
  run_for(1min);
  EXPECT_GT(tries, 15);
  EXPECT_LT(tries, 30);
  is_there = true;
  run_for(8s);
  EXPECT_EQ(arrived, 10'000);
  EXPECT_EQ(timers.next_due(), base::time_never);
}

}  // namespace
}  // namespace troupe::actors
