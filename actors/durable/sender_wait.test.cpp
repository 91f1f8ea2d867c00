#include "actors/durable/sender_wait.hpp"

#include <gtest/gtest.h>

#include <set>

#include "actors/durable/testing/outbox_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using base::WaitingList;

std::uint32_t list_for(std::initializer_list<std::string> receivers, int priority = 0) {
  SenderWait wait;
  for (const std::string& receiver : receivers) {
    wait.add_receiver(receiver, true, priority);
  }
  return wait.list().number;
}

TEST(SenderWait, GivesSendersThatWaitForTheSameOneList) {
  EXPECT_EQ(list_for({"mailers", "painters"}), list_for({"painters", "mailers", "painters"}));
  const std::set lists{list_for({"mailers"}), list_for({"painters"}), list_for({"painters"}, 1),
                       list_for({"mailers", "painters"}), list_for({})};
  EXPECT_EQ(lists.size(), 5U);
  EXPECT_EQ(list_for({}), WaitingList::only_time);
}

TEST(SenderWait, HasFewListsForAllNamesOfAPattern) {
  std::set<std::uint32_t> lists;
  for (int key = 0; key < 1'000; ++key) {
    lists.insert(list_for({"wallet/" + std::to_string(key)}));
    lists.insert(list_for({"wallet/" + std::to_string(key), "wallet/" + std::to_string(7 * key)}));
  }
  EXPECT_EQ(lists.size(), 17U);
}

TEST(WaitingList, OrdersByListAndThenByTime) {
  const base::WallTime noon{std::chrono::years{57}};
  EXPECT_LT((WaitingList{1, noon}.due()), (WaitingList{1, noon + 1s}.due()));
  EXPECT_LT((WaitingList{1, noon + std::chrono::years{200}}.due()), WaitingList{1}.due());
  EXPECT_LT(WaitingList{1}.due(), (WaitingList{2, {}}.due()));
  EXPECT_EQ(WaitingList{WaitingList::number_max}.due(), WaitingList::last_due);
  const WaitingList read = WaitingList::at(WaitingList{7, noon + 999ms}.due());
  EXPECT_EQ(read.number, 7U);
  EXPECT_EQ(read.time, noon);
  EXPECT_EQ(WaitingList::at(WaitingList{7}.due()).time, base::WallTime::max());
  EXPECT_TRUE(base::may_have_outbox(WaitingList{}.due()));
  EXPECT_FALSE(base::may_have_outbox(noon));
}

class WaitingSender : public testing::OutboxTest {
 protected:
  /// Its number is `awake` if the sender may not sleep.
  WaitingList place() {
    SenderWait wait;
    return outbox().describe_wait(wait) ? wait.list() : WaitingList{awake};
  }
  void wake_from_list() {
    owner.disk.state.due = place().due();
    owner.restart();
  }

  static constexpr std::uint32_t awake = WaitingList::number_max + 1;
};

TEST_F(WaitingSender, MaySleepWhileItsJobWaitsButNotWhileItRuns) {
  deliver({.backoff = 1h}, true);
  EXPECT_EQ(place().number, awake) << "a free worker may be about to answer";
  owner.run_for(1s);
  EXPECT_EQ(place().number, list_for({"b"}));
  ASSERT_TRUE(begin_job());
  EXPECT_EQ(place().number, awake);
  report(RunReport::State::failed, "a bug");
  EXPECT_EQ(place().number, WaitingList::only_time);
  EXPECT_GT(place().time, owner.time.wall_now() + 40min);
  outbox().stop();
  EXPECT_EQ(owner.timers(), 0U);
}

TEST_F(WaitingSender, StaysAtItsTurnWhileAPoolMayHoldItsRetryBack) {
  deliver({.backoff = 1s}, true);
  ASSERT_TRUE(begin_job());
  owner.take_request().on_reply(
      Envelope::of(BlockKind::reply, message_type<RunReport>,
                   RunReport{.state = RunReport::State::failed, .details = {.site = "w#1"}}));
  owner.run_for(5s);
  EXPECT_EQ(place().number, list_for({"b"})) << "a million others may wait too";
  wake_from_list();
  owner.run_for(6min - 9s);
  EXPECT_EQ(place().number, awake);
  owner.run_for(10s);
  EXPECT_EQ(place().number, list_for({"b"}));
}

TEST_F(WaitingSender, WithdrawsItsOffersWithOneRequest) {
  deliver({}, true);
  deliver({}, true);
  owner.requests.clear();
  outbox().withdraw();
  ASSERT_EQ(owner.requests.size(), 1U);
  EXPECT_TRUE(owner.requests[0].message->as<JobOffer>().withdraws);
}

TEST_F(WaitingSender, MaySleepBetweenTheTriesOfADeliveryAndTakesTurnsWithOthers) {
  deliver();
  for (int tries = 0; tries < 12; ++tries) {
    EXPECT_EQ(place().number, awake);
    owner.take_request().fail({AskError::Kind::not_run, base::Outcome::mailbox_full, "full"});
    owner.run_for({});
    EXPECT_EQ(place().number, list_for({"b"}));
    owner.run_for(3s);
  }
  EXPECT_EQ(owner.turns_awaited, 5);
  EXPECT_EQ(owner.finds, 0);
  owner.take_request().reply();
  owner.run_for({});
  EXPECT_EQ(owner.finds, 1);
}

TEST_F(WaitingSender, WakesOneMoreIfItHadToWaitAndTwoIfNot) {
  deliver({}, true);
  owner.run_for(1s);
  wake_from_list();
  owner.run_for(5s);
  EXPECT_EQ(owner.woken, 0U);
  ASSERT_TRUE(begin_job());
  EXPECT_EQ(owner.woken, 1U);
  report(RunReport::State::replied);

  deliver({}, true);
  owner.run_for(1s);
  wake_from_list();
  ASSERT_TRUE(begin_job());
  EXPECT_EQ(owner.woken, 3U);
}

}  // namespace
}  // namespace troupe::actors
