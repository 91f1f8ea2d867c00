#include "actors/durable/booking_queue.hpp"

#include <gtest/gtest.h>

#include <vector>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

class BookingQueueTest : public ::testing::Test {
 protected:
  using Use = base::TransitBudget::Use;

  /// Reads may take 800 bytes, and one actor begins none beyond 200.
  BookingQueueTest() { owner.node_budget.set_limit(1'400); }
  void push(BookingQueue& to, std::size_t bytes, std::function<bool()> is_wanted = {}) {
    owner.handle([&] {
      to.push({bytes, 0, std::move(is_wanted),
               [this](BookingQueue::Booked booked) { held.push_back(std::move(booked)); }});
    });
  }

  testing::FakeOwner owner;
  std::vector<BookingQueue::Booked> held;
  int ends = 0;
  BookingQueue queue{owner.context(), Use::reads, [this] { ++ends; }};
};

TEST_F(BookingQueueTest, LeavesMostOfTheBudgetToOtherActors) {
  for (int i = 0; i < 10; ++i) {
    push(queue, 150);
  }
  EXPECT_EQ(held.size(), 2U);
  EXPECT_EQ(queue.bytes(), 1'500U);
  BookingQueue other{owner.context(), Use::reads};
  push(other, 150);
  EXPECT_EQ(held.size(), 3U);
  held.clear();
  owner.run_for({});
  EXPECT_EQ(held.size(), 2U);
  EXPECT_EQ(ends, 2);
}

TEST_F(BookingQueueTest, WaitsForTheBudgetAndSkipsWhatIsNoLongerWanted) {
  base::TransitBudget::Booking others = owner.node_budget.take(Use::reads, 800);
  bool is_wanted = true;
  push(queue, 300, [&] { return is_wanted; });
  push(queue, 300, [&] { return is_wanted; });
  push(queue, 100);
  EXPECT_TRUE(held.empty());
  is_wanted = false;
  others.resize(0);
  owner.run_for({});
  EXPECT_EQ(held.size(), 1U);
  EXPECT_EQ(owner.node_budget.used(Use::reads), 100U);
  held.clear();
  owner.run_for({});
  EXPECT_TRUE(queue.is_idle());
}

TEST_F(BookingQueueTest, GivesTheBytesBackIfItsActorHasEnded) {
  base::TransitBudget::Booking others = owner.node_budget.take(Use::reads, 800);
  {
    BookingQueue ended{owner.context(), Use::reads};
    push(ended, 300);
  }
  others.resize(0);
  owner.run_for({});
  EXPECT_TRUE(held.empty());
  EXPECT_EQ(owner.node_budget.used(Use::reads), 0U);
}

}  // namespace
}  // namespace troupe::actors
