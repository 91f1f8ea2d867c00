#include "node/sleep/waiting_lists.hpp"

#include <gtest/gtest.h>

#include <set>

namespace troupe::node {
namespace {

using namespace std::chrono_literals;
using base::WaitingList;

/// A sender that wakes leaves its list at once.
class WaitingListsTest : public ::testing::Test, private WaitingLists::Host {
 protected:
  void store(const std::string& prefix, int count, WaitingList position) {
    for (int i = 0; i < count; ++i) {
      const std::string name = prefix + std::to_string(i);
      rows.insert({position.due(), name});
      places[name] = position;
    }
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
  WaitingLists lists{*this, clock};
  std::set<WaitingLists::Due> rows;
  std::map<std::string, WaitingList> places;
  std::map<char, int> woken;   ///< by the first letter
  std::string free_receivers;  ///< the work of senders with these first letters goes on
  int room = 0;
  std::size_t rows_read = 0;
  bool is_store_away = false;

 private:
  void list(WaitingLists::Query query,
            std::function<void(const WaitingLists::Page&)> done) override {
    std::vector<WaitingLists::Due> page;
    for (auto at = rows.upper_bound(query.after);
         at != rows.end() && at->time <= query.until && page.size() < query.count_max; ++at) {
      page.push_back(*at);
    }
    rows_read += page.size();
    const WaitingLists::Page answer =
        is_store_away ? WaitingLists::Page{base::Error{base::Errc::unavailable, "away"}} : page;
    call_after(1ms, [done = std::move(done), answer] { done(answer); });
  }
  bool wake(const std::string& name) override {
    if (name.starts_with("foreign")) {
      return false;
    }
    const WaitingList position = places.at(name);
    rows.erase({position.due(), name});
    ++woken[name[0]];
    --room;
    if (free_receivers.find(name[0]) != std::string::npos) {
      call_after(5ms, [this, position] { lists.wake_next(position.number, 2); });
    }
    return true;
  }
  void call_after(base::Duration delay, std::function<void()> function) override {
    calls_.emplace(clock.now() + delay, std::move(function));
  }
  [[nodiscard]] bool is_backed_up() const override { return false; }
  [[nodiscard]] bool has_room() const override { return room > 0; }

  std::multimap<base::TimePoint, std::function<void()>> calls_;
};

TEST_F(WaitingListsTest, CostTheSameWhileTheyWaitHoweverLongTheyAre) {
  store("a", 10'000, {1});
  store("foreign", 10'000, {2});
  lists.discover(true);
  run_for(1min);
  EXPECT_EQ(lists.size(), 2U);
  EXPECT_LE(woken['a'], 60);
  EXPECT_LT(rows_read, 3'000U);
}

TEST_F(WaitingListsTest, DrainAListWhoseReceiverIsBackAndNoOther) {
  store("a", 5'000, {1});
  store("b", 5'000, {2});
  lists.discover(false);
  free_receivers = "b";
  run_for(2s);
  EXPECT_EQ(woken['b'], 5'000);
  EXPECT_LE(woken['a'], 2);
  lists.discover(false);
  run_for(1s);
  EXPECT_EQ(lists.size(), 1U);
}

TEST_F(WaitingListsTest, WakeEachSenderAtItsTimeAlsoAfterAnOutage) {
  store("a", 1'000, {1});
  store("t", 600, {1, clock.wall_now() + 100s});
  lists.discover(false);
  run_for(98s);
  EXPECT_LT(woken['t'], 200) << "only as probes";
  is_store_away = true;
  run_for(10s);
  is_store_away = false;
  run_for(1s);
  EXPECT_EQ(woken['t'], 600);

  const WaitingList soon{WaitingList::only_time, clock.wall_now() + 3s};
  store("u", 100, soon);
  lists.add(soon);
  run_for(3'300ms);
  EXPECT_EQ(woken['u'], 100);
}

TEST_F(WaitingListsTest, FillTheRoomOfANodeThatGetsTheirSlots) {
  store("a", 5'000, {1});
  room = 1'000;
  lists.discover(true);
  run_for(900ms);
  EXPECT_GE(woken['a'], 1'000);
  EXPECT_LT(woken['a'], 1'300);
}

}  // namespace
}  // namespace troupe::node
