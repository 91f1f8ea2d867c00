#include "node/sleep/expirer.hpp"

#include <gtest/gtest.h>

#include "actors/scheduler/step_scheduler.hpp"
#include "base/expiry_list.hpp"
#include "store/testing/simulated_store.hpp"
#include "store/testing/table_calls.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

class ExpirerTest : public ::testing::Test, private Expirer::Host {
 protected:
  void add(const std::string& name, store::State state = {.version = 1, .fields = {std::byte{1}}}) {
    state.due = base::ExpiryList::due(clock_.wall_now());
    ASSERT_TRUE(store::testing::put(*database_.connect(), name, 1, state));
  }
  void run_for(base::Duration time) {
    for (const base::TimePoint end = clock_.now() + time; clock_.now() < end;) {
      clock_.set(clock_.now() + 1ms);
      states_.run_until(clock_.now());
      system_.timers().run_due(clock_.now());
      loop_.run();
    }
  }
  void sweep() {
    expirer_.sweep();
    run_for(1s);
  }

  base::ManualClock clock_;
  actors::StepScheduler scheduler_{base::Random{1}};
  ClusterLoop loop_;
  actors::ActorSystem system_{{.own_threads = false}, clock_, scheduler_};
  ClusterTasks tasks_{loop_, system_};
  store::testing::SimulatedDatabase database_{base::Random{1}};
  mutable store::testing::SimulatedStore states_{database_, clock_, base::Random{1}};
  std::function<bool()> judge_ = [] { return true; };
  int mark_changes_ = 0;
  bool is_backed_up_ = false;
  Expirer expirer_{*this, clock_, tasks_,
                   [this](base::ByteView, base::WallTime) { return judge_(); }};

 private:
  base::ExpiryStore* expiry_store() const override {
    return dynamic_cast<base::ExpiryStore*>(&states_.store());
  }
  std::bitset<256> batch_slots() const override { return std::bitset<256>{}.set(); }
  std::uint64_t epoch_of_sleeper(const std::string& name) const override {
    return name == "awake" ? 0 : 1;
  }
  bool wake(const std::string& name) override { return name != "awake"; }
  bool is_backed_up() const override { return is_backed_up_; }
  void on_marks_removed() override { ++mark_changes_; }
  void call_after(base::Duration delay, std::function<void()> function) override {
    (void)system_.timers().add(clock_.now() + delay, std::move(function));
  }
};

TEST_F(ExpirerTest, DeletesPageAfterPageButNoFasterThanActorsWake) {
  add("awake");
  add("busy", store::testing::state_with_entry());
  for (std::size_t i = 0; i < 2 * Expirer::page_size_max; ++i) {
    add("job " + std::to_string(i));
  }
  is_backed_up_ = true;
  sweep();
  EXPECT_EQ(expirer_.figures().deleted, Expirer::page_size_max - 2);
  is_backed_up_ = false;
  run_for(1s);
  EXPECT_EQ(expirer_.figures().deleted, 2 * Expirer::page_size_max);
  EXPECT_EQ(expirer_.figures().woken, 1U);
  EXPECT_TRUE(database_.has_row("awake") && database_.has_row("busy"));
  EXPECT_EQ(mark_changes_, 0);
}

TEST_F(ExpirerTest, SparesAStateThatWasSavedSinceItWasRead) {
  add("retried");
  judge_ = [this] { return add("retried", {.version = 2, .fields = {std::byte{2}}}), true; };
  sweep();
  EXPECT_TRUE(database_.has_row("retried"));
  EXPECT_EQ(expirer_.figures().deleted, 0U);
}

TEST_F(ExpirerTest, ShowsItsLagWhileTheStoreFailsAndThenCatchesUp) {
  add("first");
  add("second");
  judge_ = [this] { return database_.is_away = true; };
  for (int i = 0; i < 12; ++i) {
    sweep();
  }
  EXPECT_EQ(expirer_.figures().lag / 1ms, 12'000);
  database_.is_away = false;
  judge_ = [] { return true; };
  sweep();
  EXPECT_EQ(expirer_.figures().deleted, 2U);
  EXPECT_EQ(expirer_.figures().lag, 0s);
}

TEST_F(ExpirerTest, ReportsRemovedMarksAlsoIfTheAnswerIsLost) {
  add("failed", store::testing::state_with_mark("failed"));
  judge_ = [this] { return database_.losing_answers = 1, true; };
  sweep();
  EXPECT_FALSE(database_.has_row("failed"));
  EXPECT_EQ(mark_changes_, 1);
}

}  // namespace
}  // namespace troupe::node
