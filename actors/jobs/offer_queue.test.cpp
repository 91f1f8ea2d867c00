#include "actors/jobs/offer_queue.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"
#include "actors/state/job_messages.hpp"
#include "base/transit_budget.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class OfferQueueTest : public ::testing::Test {
 protected:
  /// The first letter of the key is the sender.
  void push(OfferQueue& queue, const std::string& key, int priority = 0, bool is_first = false) {
    Envelope offer = request_of(JobOffer{.job = {.key = {key.substr(0, 1)}},
                                         .sender = holder,
                                         .terms = {.priority = priority, .key = key}});
    offer->as<JobOffer>().job.key.number = std::stoul(key.substr(1));
    offer->as<JobOffer>().is_early = is_first;
    offer->as<JobOffer>().turn_us = turn_us;
    offer->as<JobOffer>().has_waited = has_waited;
    offer->as<JobOffer>().sender_epoch = epoch;
    offer->set_reply({&senders, {1}});
    offer->deadline = now + 1h;
    queue.push(std::move(offer), now, is_first);
  }
  std::string pop_all(OfferQueue& queue) const {
    std::string keys;
    while (!queue.is_empty()) {
      if (!queue.drop_first_if_expired(now)) {
        keys += queue.take_first()->as<JobOffer>().terms.key + " ";
      }
    }
    return keys;
  }

  testing::FakeSink senders{"senders"};
  AnyRef holder;
  base::TimePoint now{1s};
  std::int64_t turn_us = 0;
  bool has_waited = false;
  std::uint64_t epoch = 0;
};

TEST_F(OfferQueueTest, GivesHigherPrioritiesFirstAndLetsSendersTakeTurns) {
  OfferQueue queue;
  push(queue, "c0", -1);
  for (const char* key : {"a1", "a2", "a3", "b1", "b2", "c1"}) {
    push(queue, key);
  }
  push(queue, "a9", 9);
  EXPECT_EQ(queue.first_priority(), 9);
  EXPECT_EQ(pop_all(queue), "a9 a1 b1 c1 a2 b2 a3 c0 ");
  EXPECT_TRUE(queue.is_empty());
}

TEST_F(OfferQueueTest, GivesEachOfManySendersSeveralTinyJobsInItsTurn) {
  OfferQueue queue;
  for (const std::string sender : {"a", "b", "c", "d"}) {
    for (const char* number : {"1", "2", "3"}) {
      push(queue, sender + number);
    }
  }
  std::string keys;
  for (int i = 0; i < 9; ++i) {
    push(queue, "u1", 1);  // an urgent job neither ends a turn nor extends it
    EXPECT_EQ(queue.take_first(true)->as<JobOffer>().terms.key, "u1");
    keys += queue.take_first(true)->as<JobOffer>().terms.key + " ";
  }
  EXPECT_EQ(keys, "a1 a2 b1 b2 c1 c2 d1 d2 a3 ");
}

TEST_F(OfferQueueTest, PlacesOnlySendersThatHaveWaitedByTheirTurns) {
  OfferQueue queue;
  turn_us = 50;
  push(queue, "a1");
  turn_us = 10;  // by a calendar that is behind
  push(queue, "b1");
  has_waited = true;
  push(queue, "c1");
  push(queue, "c2");
  EXPECT_EQ(pop_all(queue), "c1 a1 b1 c2 ");
}

TEST_F(OfferQueueTest, SpendsNoTurnOnOffersThatWereLeftBehindOrRenewed) {
  OfferQueue queue;
  for (const char* key : {"a1 left", "a2 left", "b1 old", "c1", "b1"}) {
    push(queue, key);
  }
  holder = AnyRef{senders, {2}};
  push(queue, "a1");
  push(queue, "a2");
  EXPECT_EQ(pop_all(queue), "a1 left a2 left a1 b1 old b1 c1 a2 ");
}

TEST_F(OfferQueueTest, RefusesTheYoungestWhenItIsFull) {
  OfferQueue queue{1'100};
  has_waited = true;
  for (const std::string key : {"a5", "b7", "c9", "d1"}) {
    turn_us = key[1] - '0';
    push(queue, key);
  }
  EXPECT_EQ(pop_all(queue), "d1 a5 ");
}

TEST_F(OfferQueueTest, PutsOffersThatComeBackIntoTheirSendersOrder) {
  OfferQueue queue;
  push(queue, "b1");
  push(queue, "a4");
  for (const char* key : {"a2", "a3", "a1"}) {
    push(queue, key, 0, true);
  }
  EXPECT_EQ(pop_all(queue), "a1 b1 a2 a3 a4 ");
}

TEST_F(OfferQueueTest, KeepsTheRenewalOfAnEarlyOfferInItsPlace) {
  OfferQueue queue;
  push(queue, "a4");
  push(queue, "a2 renewed");
  for (const char* key : {"a3", "a2", "a1"}) {
    push(queue, key, 0, true);
  }
  push(queue, "a1 renewed");
  push(queue, "a3 renewed");
  EXPECT_EQ(queue.size(), 4U);
  EXPECT_EQ(pop_all(queue), "a1 renewed a2 renewed a3 renewed a4 ");
  EXPECT_EQ(senders.got.size(), 3U);
}

TEST_F(OfferQueueTest, KeepsRoomForAnotherSenderAndAnUrgentJobWhenItIsFull) {
  OfferQueue queue{2'500};
  for (const char* key : {"a1", "a2", "a3", "b1"}) {
    push(queue, key);
  }
  push(queue, "a9", 9);
  push(queue, "c1");
  EXPECT_EQ(pop_all(queue), "a9 a1 b1 a2 ");
  EXPECT_EQ(senders.got.size(), 2U);
}

TEST_F(OfferQueueTest, TakesOnlyFirstOffersWhileOtherQueuesFillTheBudget) {
  using Use = base::TransitBudget::Use;
  base::TransitBudget budget;
  const base::TransitBudget::Booking others = budget.take(Use::offers, budget.limit());
  OfferQueue queue;
  queue.set_budget(&budget);
  for (int i = 0; i < 2'000; ++i) {
    push(queue, "a" + std::to_string(i));
  }
  EXPECT_LT(queue.size(), 1'024U);
  EXPECT_GT(budget.used(Use::offers), others.bytes() + 400'000);
  push(queue, "b1");
  push(queue, "a9", 9);
  queue.withdraw({.text = "a"});
  EXPECT_EQ(senders.got.size(), 2'001U);
  EXPECT_EQ(pop_all(queue), "b1 ");
  EXPECT_EQ(budget.used(Use::offers), others.bytes());
}

TEST_F(OfferQueueTest, WithdrawsEachOfferOfOneJobAndLetsTheOthersWaitOn) {
  OfferQueue queue;
  for (const char* key : {"a1", "a2", "b2", "a3", "a2 again"}) {
    push(queue, key);
  }
  queue.withdraw({.text = "a", .number = 2});
  EXPECT_EQ(senders.got.size(), 2U);
  EXPECT_EQ(pop_all(queue), "a1 b2 a3 ");
}

TEST_F(OfferQueueTest, DropsExpiredOffersAlthoughNoWorkerTakesAny) {
  OfferQueue queue;
  push(queue, "a1");
  push(queue, "b1", 1);
  now += 2h;
  push(queue, "a2");
  EXPECT_EQ(queue.size(), 1U);
  EXPECT_EQ(senders.got.size(), 2U);
  now += 2h;
  EXPECT_EQ(pop_all(queue), "");
}

TEST_F(OfferQueueTest, AnswersItsOffersWhenItEnds) {
  {
    OfferQueue queue;
    push(queue, "a1");
  }
  EXPECT_EQ(senders.got.at(0)->as<AskError>().kind, AskError::Kind::not_run);
}

TEST_F(OfferQueueTest, DropsTheOffersOfASendersEarlierActivations) {
  OfferQueue queue;
  push(queue, "b1");
  for (epoch = 0; epoch < 4; ++epoch) {
    push(queue, "a1");
    push(queue, "a2");
  }
  epoch = 2;
  push(queue, "a9");  // it comes late, and takes no place from a newer one
  epoch = 3;
  push(queue, "a3");
  EXPECT_EQ(pop_all(queue), "b1 a1 a2 a3 ");
}

}  // namespace
}  // namespace troupe::actors
