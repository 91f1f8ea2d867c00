#include "base/transit_budget.hpp"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace troupe::base {
namespace {

using Use = TransitBudget::Use;

/// Each use has 100 bytes for itself, and all share 700.
class TransitBudgetTest : public ::testing::Test {
 protected:
  TransitBudgetTest() { budget_.set_limit(1'400); }

  void book(char name, Use use, std::size_t bytes, int priority = 0) {
    budget_.book(use, bytes, priority, [this, name](auto booking) {
      granted_ += name;
      held_[name] = std::move(booking);
    });
  }
  void release(char name) { const auto dropped = held_.extract(name); }

  std::string granted_;
  std::map<char, std::shared_ptr<TransitBudget::Booking>> held_;
  TransitBudget budget_;
};

TEST_F(TransitBudgetTest, GrantsByPriorityAndThenInOrder) {
  book('a', Use::results, 800);
  book('b', Use::results, 500);
  book('c', Use::results, 1);
  book('d', Use::results, 500, 1);
  EXPECT_EQ(granted_, "a");
  EXPECT_EQ(budget_.waiting(Use::results), 3U);
  release('a');
  EXPECT_EQ(granted_, "ad");
  EXPECT_FALSE(budget_.has_room(Use::results, 1)) << "a small request does not pass a large one";
  release('d');
  EXPECT_EQ(granted_, "adbc");
  EXPECT_EQ(budget_.used(Use::results), 501U);
}

TEST_F(TransitBudgetTest, LeavesEachUseItsOwnPartWhateverTheOthersHold) {
  TransitBudget::Booking windows = budget_.take(Use::windows, 5'000);
  book('a', Use::results, 60);
  book('b', Use::results, 40);
  book('c', Use::results, 1);
  EXPECT_EQ(granted_, "ab");
  windows.resize(799);
  EXPECT_EQ(granted_, "abc");
  EXPECT_EQ(budget_.capacity(Use::windows), 799U);
}

TEST_F(TransitBudgetTest, LetsValuesAboveTheLimitPassOneAtATime) {
  book('a', Use::reads, 9'000);
  book('b', Use::reads, 9'000);
  EXPECT_EQ(granted_, "a");
  release('a');
  EXPECT_EQ(granted_, "ab");
}

TEST_F(TransitBudgetTest, ServesAnyNumberOfFunctionsThatDropTheirBookings) {
  book('a', Use::answers, 800);
  int count = 0;
  for (int i = 0; i < 100'000; ++i) {
    budget_.book(Use::answers, 800, 0, [&count](const auto&) { ++count; });
  }
  release('a');
  EXPECT_EQ(count, 100'000);
  EXPECT_EQ(budget_.used(Use::answers), 0U);
}

TEST_F(TransitBudgetTest, CountsTheRivalsOfAtLeastTheSameRank) {
  std::vector<TransitBudget::Booking> all;
  for (const int rank : {0, 0, 5}) {
    all.emplace_back(budget_.take(Use::windows)).set_rank(rank);
  }
  EXPECT_EQ(all[0].rivals(), 3U);
  EXPECT_EQ(all[2].rivals(), 1U);
  all.pop_back();
  all[1].set_rank(std::nullopt);
  EXPECT_EQ(all[0].rivals(), 1U);
}

TEST(TransitBudget, FreesAWaitingFunctionThatHoldsABooking) {
  std::weak_ptr<TransitBudget::Booking> weak;
  {
    TransitBudget budget;
    const auto held =
        std::make_shared<TransitBudget::Booking>(budget.take(Use::reads, budget.limit()));
    weak = held;
    budget.book(Use::reads, 1, 0, [held](const auto&) { ADD_FAILURE(); });
  }
  EXPECT_TRUE(weak.expired());
}

TEST(TransitBudget, GrantsEachRequestOfManyThreads) {
  TransitBudget budget;
  budget.set_limit(12);
  int count = 0;  // one function runs at a time
  std::vector<std::thread> threads(4);
  for (std::thread& thread : threads) {
    thread = std::thread{[&] {
      for (int i = 0; i < 2'000; ++i) {
        budget.book(Use::results, 5, 0, [&count](const auto&) { ++count; });
      }
    }};
  }
  for (std::thread& thread : threads) {
    thread.join();
  }
  EXPECT_EQ(count, 8'000);
}

}  // namespace
}  // namespace troupe::base
