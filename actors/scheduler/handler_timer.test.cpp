#include "actors/scheduler/handler_timer.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

struct HandlerTimerTest : ::testing::Test {
  static constexpr HandlerKey key{1, HandlerKey::Phase::message, 77};

  /// Both return what was announced for the last run.
  HandlerTime run(int count, const std::function<void()>& handler, HandlerKey its_key = key) {
    HandlerTime last;
    for (int i = 0; i < count; ++i) {
      const HandlerTimer::Scope scope{its_key};
      last = announced;
      handler();
    }
    EXPECT_EQ(announced.whole, 0ns);
    return last;
  }
  HandlerTime run(int count, base::Duration time, HandlerKey its_key = key) {
    return run(count, [&] { clock.advance(time); }, its_key);
  }

  base::ManualClock clock;
  HandlerTimes times;
  HandlerTime announced;
  HandlerTimer timer{times, clock, [this](HandlerTime time) {
                       announced = time;
                       clock.advance(1ms);  // as if the woken worker took this core
                     }};
};

TEST_F(HandlerTimerTest, KnowsALongHandlerAfterTwoRuns) {
  EXPECT_FALSE(run(2, 500us).is_long());
  EXPECT_TRUE(run(1, 500us).is_long());
}

TEST_F(HandlerTimerTest, ComesCloseToTheTimeOfASteadyHandler) {
  for (const base::Duration time : {10us, 200us, 30us}) {
    EXPECT_LE(std::chrono::abs(run(50, time).whole - time), time / 6);
  }
}

TEST_F(HandlerTimerTest, ForgetsOnePreemption) {
  run(1, 1h);
  EXPECT_FALSE(run(1, 100ns).is_long());
  EXPECT_TRUE(run(20, 100ns).is_quick());
}

TEST_F(HandlerTimerTest, FollowsAHandlerThatTurnsQuickAndSlowAgain) {
  run(100, 1s);
  EXPECT_TRUE(run(40, 100ns).is_quick());
  EXPECT_TRUE(run(HandlerTimer::runs_a_sample + 2, 1ms).is_long());
}

TEST_F(HandlerTimerTest, TimesAQuickHandlerAgainAfterARefresh) {
  run(1, 100ns);
  timer.refresh();  // too soon
  EXPECT_TRUE(run(3, HandlerTimer::refresh_interval).is_quick());
  timer.refresh();
  EXPECT_TRUE(run(3, 1ms).is_long());
}

TEST_F(HandlerTimerTest, FindsARareSlowMessageAmongQuickOnes) {
  for (int round = 0; round < 4; ++round) {
    EXPECT_TRUE(run(300, 100ns, {1, HandlerKey::Phase::message, 78}).is_quick());
    EXPECT_TRUE(run(300, 100ns, {2, HandlerKey::Phase::message, 177}).is_quick());
    EXPECT_EQ(run(1, 1ms).is_long(), round >= 2);
  }
}

TEST_F(HandlerTimerTest, TellsAnEarlySendFromALateOne) {
  EXPECT_FALSE(run(9, [&] { clock.advance(1ms), HandlerTimer::note_send(); }).sends_early());
  EXPECT_TRUE(run(3, [&] { HandlerTimer::note_send(), clock.advance(1ms); }).sends_early());
}

TEST_F(HandlerTimerTest, LeavesOutTheTimeOfSendingAndWaking) {
  const auto flood = [&] {
    for (int i = 0; i < 1'000; ++i) {
      HandlerTimer::note_send();
      clock.advance(1us);
    }
    clock.advance(5ms);
    timer.leave_out(5ms);
  };
  EXPECT_TRUE(run(5, flood).is_quick());
}

TEST_F(HandlerTimerTest, CountsANestedHandlerForTheOuterOne) {
  const HandlerKey inner{1, HandlerKey::Phase::callback};
  const auto nesting = [&] {
    const HandlerTimer::Scope scope{inner};
    clock.advance(1ms);
  };
  EXPECT_TRUE(run(3, nesting).is_long());
  EXPECT_TRUE(times.expected(inner).is_quick());
}

}  // namespace
}  // namespace troupe::actors
