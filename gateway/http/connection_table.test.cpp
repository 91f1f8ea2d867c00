#include "gateway/http/connection_table.hpp"

#include <gtest/gtest.h>

#include <array>
#include <set>

namespace troupe::node {
namespace {

class ConnectionTableTest : public ::testing::Test {
 protected:
  using Activity = ConnectionTable::Activity;
  using Admission = ConnectionTable::Admission;
  using Handle = ConnectionTable::Handle;

  Handle add() { return table_.add().handle; }
  Handle add_busy() {
    const Handle handle = add();
    EXPECT_EQ(table_.admit_request(handle), Admission::admitted);
    return handle;
  }

  std::vector<std::uint64_t> evicted_;
  ConnectionTable table_{{.threads = 4, .connections_max = 100, .requests_max = 2},
                         base::Random{1},
                         [this](ConnectionTable::Id id) { evicted_.push_back(id.number); }};
};

TEST_F(ConnectionTableTest, SpreadsLongConnectionsWhateverShortOnesComeBetween) {
  std::array<int, 4> counts{};
  std::set<std::size_t> of_every_fourth;
  for (int lasting = 0; lasting < 80; ++lasting) {
    const std::size_t thread = add().id.thread;
    ++counts.at(thread);
    if (lasting % 4 == 0) {
      of_every_fourth.insert(thread);
    }
    for (int brief = 0; brief < 3; ++brief) {
      table_.remove(add());
    }
  }
  EXPECT_EQ(counts, (std::array{20, 20, 20, 20}));
  EXPECT_EQ(of_every_fourth.size(), 4U);
}

TEST_F(ConnectionTableTest, EvictsTheLongestIdleOfAllThreadsAndRunsNoRequestOfIt) {
  add_busy();
  const Handle used = add();
  const Handle oldest = add();
  table_.set_activity(used, Activity::idle);
  for (int count = 3; count < 101; ++count) {
    add();
  }
  EXPECT_EQ(evicted_, std::vector{oldest.id.number});
  table_.set_activity(oldest, Activity::idle);
  EXPECT_EQ(table_.admit_request(oldest), Admission::evicted);
}

TEST_F(ConnectionTableTest, NamesTheThreadThatIsBehindWithClosing) {
  const Handle oldest = add();
  for (std::size_t count = 2; count < 100 + ConnectionTable::evicted_max; ++count) {
    EXPECT_FALSE(table_.add().awaited_thread);
  }
  EXPECT_EQ(table_.add().awaited_thread, oldest.id.thread);
}

TEST_F(ConnectionTableTest, GivesOnlyTheSlotOfADesertedRequestToAnother) {
  add_busy();
  const Handle gone = add_busy();
  EXPECT_EQ(table_.admit_request(add()), Admission::full);
  table_.set_activity(gone, Activity::deserted);
  add_busy();
  EXPECT_EQ(evicted_, std::vector{gone.id.number});
  table_.remove(gone);
  EXPECT_EQ(table_.admit_request(add()), Admission::full);
}

TEST_F(ConnectionTableTest, CountsTheBodiesOfAllThreadsOnce) {
  const Handle first = add_busy();
  const Handle second = add();
  EXPECT_TRUE(table_.admit_body(second, {100, 100, false}));
  EXPECT_TRUE(table_.admit_body(first, {50, 100}));
  EXPECT_TRUE(table_.admit_body(first, {60, 100}));
  EXPECT_FALSE(table_.admit_body(second, {41, 100}));
  table_.set_activity(first, Activity::deserted);
  EXPECT_TRUE(table_.admit_body(second, {100, 100}));
  EXPECT_EQ(evicted_, std::vector{first.id.number});
  table_.remove(first);
  EXPECT_FALSE(table_.admit_body(add(), {1, 100}));
  table_.release_body(second);
  EXPECT_TRUE(table_.admit_body(add(), {100, 100}));
}

TEST_F(ConnectionTableTest, AdmitsNoRequestAfterItsDrain) {
  const Handle late = add();
  table_.drain(std::chrono::hours{1});
  EXPECT_EQ(table_.admit_request(late), Admission::evicted);
}

}  // namespace
}  // namespace troupe::node
