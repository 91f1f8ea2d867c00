#include "node/sleep/sleeper_queues.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

/// The name of a sender is its turn.
class SleeperQueuesTest : public ::testing::Test, public SleeperQueues::Host {
 protected:
  static base::MarkRow row_of(int turn, const std::string& pool = "mail",
                              base::JobState state = base::JobState::waiting) {
    const std::string name = std::to_string(turn);
    return {base::QueueMark{pool, state, 0, turn, 0, 1}.key(name), name};
  }
  void store(int count) {
    for (int turn = 1; turn <= count; ++turn) {
      rows.insert(row_of(turn));
    }
    queues.discover(true);
  }
  void run_for(base::Duration time) {
    const base::TimePoint end = clock.now() + time;
    while (!calls_.empty() && calls_.begin()->first <= end) {
      const auto call = calls_.extract(calls_.begin());
      clock.set(call.key());
      call.mapped()();
    }
    clock.set(end);
  }

  base::ManualClock clock;
  SleeperQueues queues{*this, clock};
  std::set<base::MarkRow> rows;
  std::vector<int> woken;
  base::Duration query_time = 1ms;
  int queries = 0;
  std::uint32_t turns_of_lists = 0;
  bool has_workers = true;
  bool has_sleepers = false;
  bool is_store_away = false;

 private:
  void list_marks(base::MarkQuery query,
                  std::function<void(const SleeperQueues::Page&)> done) override {
    ++queries;
    base::MarkPage page;
    for (auto at = rows.upper_bound(std::max(query.after, base::MarkRow{query.prefix}));
         at != rows.end() && at->key.starts_with(query.prefix) && !page.next; ++at) {
      page.rows.push_back(*at);
      page.next = page.rows.size() == query.count_max ? std::optional{*at} : std::nullopt;
    }
    const SleeperQueues::Page answer =
        is_store_away ? SleeperQueues::Page{base::Error{base::Errc::unavailable, "away"}} : page;
    call_after(query_time, [done = std::move(done), answer] { done(answer); });
  }
  bool adopts(const std::string& /*name*/) override { return true; }
  void wake_from_list(std::uint32_t /*list*/, std::uint32_t count) override {
    turns_of_lists += count;
  }
  void set_has_sleepers(bool has_some) override { has_sleepers = has_some; }
  bool wake(const std::string& name) override {
    const int turn = woken.emplace_back(std::stoi(name));
    rows.erase(row_of(turn));
    if (has_workers) {
      call_after(5ms, [this, turn] { queues.on_served({{"mail", 0, turn}, 2, 1}); });
    }
    return true;
  }
  void call_after(base::Duration delay, std::function<void()> function) override {
    calls_.emplace(clock.now() + delay, std::move(function));
  }
  [[nodiscard]] bool is_backed_up() const override { return false; }

  std::multimap<base::TimePoint, std::function<void()>> calls_;
};

TEST_F(SleeperQueuesTest, WakeABacklogInItsOrderWithFewQueriesOfASlowStore) {
  query_time = 1s;
  is_store_away = true;
  for (int turn = 0; turn < 200; ++turn) {
    rows.insert(row_of(turn, "film", base::JobState::failed));
  }
  store(5'000);
  run_for(3s);
  is_store_away = false;
  queries = 0;
  run_for(20s);
  EXPECT_EQ(woken.size(), 5'000U);
  EXPECT_TRUE(std::ranges::is_sorted(woken));
  EXPECT_LE(queries, 6);
  EXPECT_FALSE(has_sleepers);
}

TEST_F(SleeperQueuesTest, KeepTheOrderOfMoreSendersThanTheyRemember) {
  for (int turn = 1'500; turn > 0; --turn) {
    queues.on_asleep(*rows.insert(row_of(turn)).first);
  }
  queues.on_awake(rows.extract(row_of(7)).value());
  run_for(2s);
  EXPECT_EQ(woken.size(), 1'499U);
  EXPECT_TRUE(std::ranges::is_sorted(woken));
}

TEST_F(SleeperQueuesTest, StopWakingSendersThatCannotBegin) {
  has_workers = false;
  store(600);
  run_for(100ms);
  queues.on_served({{"mail", 1, 9'000}});
  EXPECT_TRUE(woken.empty()) << "an urgent job overtakes nobody";
  for (int job = 0; job < 200; ++job) {
    queues.on_served({{"mail", 0, 9'000}, 1, 1});
  }
  EXPECT_EQ(woken.size(), SleeperQueues::credit_max);
  EXPECT_EQ(turns_of_lists, 200 - SleeperQueues::credit_max / 2);
}

}  // namespace
}  // namespace troupe::node
