#include "actors/system/absent_receivers.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class AbsentReceiversTest : public ::testing::Test {
 protected:
  void run_for(base::Duration time) {
    for (const base::TimePoint end = clock_.now() + time; clock_.now() < end;
         clock_.advance(50ms)) {
      timers_.run_due(clock_.now());
    }
  }
  /// An offer fails at once, and a delivery after it has waited for the name.
  void wait(const std::string& receiver, bool is_job) {
    places_.push_back(absent_.wait(receiver, is_job, [this, receiver, is_job] {
      ++tries_;
      if (is_there_ || receiver == "other/1") {
        ++arrived_;
        if (!is_job) {
          absent_.note_found(receiver, is_job);
        }
      } else {
        (void)timers_.add(clock_.now() + (is_job ? 0s : 10s),
                          [this, receiver, is_job] { wait(receiver, is_job); });
      }
    }));
  }

  base::ManualClock clock_;
  Timers timers_;
  AbsentReceivers absent_{clock_, timers_};
  std::vector<std::shared_ptr<void>> places_;
  bool is_there_ = false;
  int tries_ = 0;
  int arrived_ = 0;
};

TEST_F(AbsentReceiversTest, LetOneSenderTryAtATimeAndAllFollowOnceItStays) {
  for (int i = 0; i < 10'000; ++i) {
    wait("pool", true);
    (void)absent_.wait("pool", true, [] { ADD_FAILURE() << "its sender has left"; });
  }
  run_for(1min);
  EXPECT_GT(tries_, 15);
  EXPECT_LT(tries_, 30);
  is_there_ = true;
  run_for(8s);
  EXPECT_EQ(arrived_, 10'000);
  EXPECT_EQ(timers_.next_due(), base::time_never);
}

TEST_F(AbsentReceiversTest, TakeTheSilenceOfADeliveryForNoSuccess) {
  for (int i = 0; i < 10'000; ++i) {
    wait("bank", false);
  }
  run_for(1min);
  EXPECT_LT(tries_, 30);
  is_there_ = true;
  run_for(12s);
  EXPECT_EQ(arrived_, 10'000);
}

TEST_F(AbsentReceiversTest, LetTheReceiversOfOnePatternTakeTurns) {
  for (int i = 0; i < 10'000; ++i) {
    wait("wallet/" + std::to_string(i), false);
  }
  run_for(1min);
  EXPECT_GT(tries_, 200);
  EXPECT_LE(tries_, 240);
  wait("other/1", false);
  run_for(300ms);
  EXPECT_EQ(arrived_, 1) << "another pattern does not wait behind them";
  is_there_ = true;
  run_for(1s);
  EXPECT_GT(arrived_, 9'500);
  run_for(30s);
  EXPECT_EQ(arrived_, 10'001);
  EXPECT_EQ(timers_.next_due(), base::time_never);
}

}  // namespace
}  // namespace troupe::actors
