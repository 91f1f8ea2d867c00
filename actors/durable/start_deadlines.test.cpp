#include "actors/durable/start_deadlines.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class StartDeadlinesTest : public ::testing::Test {
 protected:
  OutboxItem add(std::uint64_t place, base::Duration within) {
    OutboxItem item;
    item.entry.place = place;
    item.entry.start_by = owner.time.wall_now() + within;
    deadlines.add(item);
    deadlines.watch();
    return item;
  }

  using Places = std::vector<std::uint64_t>;
  testing::FakeOwner owner;
  Places late;
  StartDeadlines deadlines{owner.context(),
                           [this](const OutboxItem::Key& key) { late.push_back(key.second); }};
};

TEST_F(StartDeadlinesTest, ComeOnceAndInTheirOrderWithOneTimer) {
  const OutboxItem last = add(1, 1h);
  add(2, 2s);
  deadlines.remove(add(3, 1s));
  EXPECT_EQ(owner.timers(), 1U);
  owner.run_for(2s);
  EXPECT_EQ(late, Places{2});
  EXPECT_FALSE(deadlines.is_missed(last.entry));
  owner.run_for(1h);
  EXPECT_EQ(late, (Places{2, 1}));
  EXPECT_TRUE(deadlines.is_missed(last.entry));
  EXPECT_EQ(owner.timers(), 0U);
}

TEST_F(StartDeadlinesTest, FollowAJumpOfTheCalendar) {
  add(1, 24h);
  owner.time.ahead += 24h;
  owner.run_for(1min);
  EXPECT_EQ(late, Places{1});
}

}  // namespace
}  // namespace troupe::actors
