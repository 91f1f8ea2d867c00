#include "actors/durable/deliveries.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"
#include "actors/durable/testing/outbox_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class DeliveriesTest : public testing::OutboxTest {
 protected:
  const StoredDelivery& sent(std::size_t at) {
    return owner.requests.at(at).message->as<StoredDelivery>();
  }
};

TEST_F(DeliveriesTest, SendAWindowInWhichEachNamesTheOneBefore) {
  for (int i = 0; i < 20; ++i) {
    deliver();
  }
  ASSERT_EQ(owner.requests.size(), 16U);
  EXPECT_EQ(sent(0).previous, DeliverySerial{});
  EXPECT_EQ(sent(5).previous, sent(4).key.serial());
  EXPECT_EQ(sent(5).first, sent(0).key.serial());
  EXPECT_TRUE(owner.tables().needs().pins_actor);
}

TEST_F(DeliveriesTest, BeginAgainWithTheOldestAloneAfterAFailure) {
  deliver();
  deliver();
  for (int i = 0; i < 2; ++i) {
    owner.take_request().fail({AskError::Kind::may_have_run, base::Outcome::node_lost});
  }
  owner.run_for(1s);
  ASSERT_EQ(owner.requests.size(), 1U);
  EXPECT_EQ(sent(0).key.number, 1U);
}

TEST_F(DeliveriesTest, BecomeJobsIfTheReceiverHasNoState) {
  deliver();
  owner.take_request().fail({AskError::Kind::not_run, base::Outcome::refused, "", takes_jobs_code});
  owner.run_for({});
  EXPECT_TRUE(begin_job());
  EXPECT_FALSE(owner.tables().needs().pins_actor);
}

}  // namespace
}  // namespace troupe::actors
