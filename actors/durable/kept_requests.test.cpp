#include "actors/durable/kept_requests.hpp"

#include <gtest/gtest.h>

#include <chrono>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class KeptRequestsTest : public ::testing::Test {
 protected:
  KeptRequestsTest() {
    kept_.add("Pay/1");
    kept_.add("Pay/2");
  }
  ReplyRight asker(base::Duration deadline) {
    return {{&sink_, {1}}, false, base::TimePoint{deadline}};
  }
  base::StateStore::Entries write() {
    base::StateStore::Entries save;
    kept_.write(save);
    return save;
  }

  testing::FakeOwner owner_;
  testing::FakeSink& sink_ = owner_.sink("asker");
  KeptRequests kept_;
};

TEST_F(KeptRequestsTest, GivesBackAllThatWaitForOneRequest) {
  kept_.add_asker("Pay/1", asker(5s));
  kept_.add_delivery({{"a", 1, 1}, "Pay/1"});
  kept_.add_sender({"a", 1, 1}, asker(5s));
  kept_.add_delivery({{"b", 1, 1}, "Pay/2"});
  const KeptRequests::Waiting waiting = kept_.close("Pay/1");
  EXPECT_EQ(waiting.askers.size(), 1U);
  ASSERT_EQ(waiting.deliveries.size(), 1U);
  EXPECT_EQ(waiting.deliveries[0].second.size(), 1U);
  EXPECT_FALSE(kept_.has_askers() || kept_.ids().contains("Pay/1"));
  EXPECT_TRUE(kept_.has_delivery({"b", 1, 1}));
}

TEST_F(KeptRequestsTest, StoresADeliveryUntilItsSenderHasGoneOn) {
  kept_.add_delivery({{"a", 1, 5}, "Pay/1"});
  KeptRequests next;
  ASSERT_TRUE(next.load(write().at("awaits/a")).ok());
  EXPECT_TRUE(next.has_delivery({"a", 1, 5}));

  kept_.add_delivery({{"a", 1, 4}, "Pay/2"});
  kept_.forget_delivery_before({"a", 1, 5});
  EXPECT_TRUE(write().empty()) << "a late copy replaces nothing";
  kept_.forget_delivery_before({"a", 1, 6});
  EXPECT_TRUE(write().at("awaits/a").empty());
  EXPECT_TRUE(kept_.close("Pay/1").deliveries.empty());
}

TEST_F(KeptRequestsTest, ForgetsAnAskerAtItsDeadline) {
  kept_.add_asker("Pay/1", asker(9s));
  kept_.add_asker("Pay/1", asker(5s));
  EXPECT_EQ(kept_.last_deadline(), base::TimePoint{9s});
  kept_.forget_askers(base::TimePoint{6s});
  EXPECT_EQ(sink_.got.size(), 1U);
  EXPECT_TRUE(kept_.has_askers());
  kept_.forget_askers(base::time_never);
  EXPECT_FALSE(kept_.has_askers());
  EXPECT_EQ(detail::error_of(sink_.got.back()).outcome, base::Outcome::stopped);
}

}  // namespace
}  // namespace troupe::actors
