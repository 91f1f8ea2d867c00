#include <gtest/gtest.h>

#include <stdexcept>

#include "actors/durable/testing/outbox_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

struct Reel {
  base::Bytes frames;
  TROUPE_MESSAGE(Reel, frames)
};

class LargeBodiesTest : public testing::OutboxTest {
 protected:
  void add_reel(const std::string& to, std::size_t bytes, bool is_job = false) {
    outbox().add(owner.find(to),
                 *Envelope::of(BlockKind::message, message_type<Reel>, Reel{base::Bytes(bytes)}),
                 {}, {true, true, is_job});
  }
  static std::size_t bytes_in(const testing::FakeOwner::Request& request) {
    return request.message->as<StoredDelivery>().body.size();
  }
};

TEST_F(LargeBodiesTest, ALargeMessageKeepsItsOrderAndLeavesNothing) {
  owner.disk.is_away = true;
  owner.handle([this] {
    add_reel("b", 1'000'000);
    add();
  });
  EXPECT_LT(outbox().body_bytes(), 100U);
  owner.restart();
  EXPECT_TRUE(owner.requests.empty()) << "the small one waits for the large one";
  owner.disk.is_away = false;
  owner.run_for(1s);
  ASSERT_EQ(owner.requests.size(), 2U);
  EXPECT_GT(bytes_in(owner.requests[0]), 1'000'000U);
  owner.take_request().reply();
  owner.take_request().reply();
  owner.run_for({});
  EXPECT_TRUE(owner.disk.state.entries.empty());
}

TEST_F(LargeBodiesTest, FewLargeMessagesTravelAtOnce) {
  constexpr std::size_t bytes = BookingQueue::bytes_max / 4;
  for (int i = 0; i < 7; ++i) {
    owner.handle([&] { add_reel("b" + std::to_string(i), bytes); });
  }
  EXPECT_EQ(owner.requests.size(), 4U);
  owner.take_request().reply();
  owner.run_for({});
  EXPECT_GE(owner.requests.size(), 4U);
  EXPECT_LE(owner.requests.size(), 5U);
}

TEST_F(LargeBodiesTest, ReadsTheBodiesOfManyJobsAtOnceAndBooksThemUntilTheyHaveArrived) {
  owner.handle([this] {
    for (int i = 0; i < 3; ++i) {
      add_reel("b", 100'000, true);
    }
  });
  owner.disk.is_away = true;
  testing::FakeSink& worker = owner.sink("worker");
  for (const testing::FakeOwner::Request& offer : std::exchange(owner.requests, {})) {
    EXPECT_LT(offer.message->as<JobOffer>().job.body.size(), 100U);
    const RunStep step{.run = 5,
                       .job = offer.message->as<JobOffer>().job.key.serial(),
                       .runner = owner.find("runner"),
                       .takes_body = true};
    owner.handle([&] { outbox().permit(step, {{&worker, {1}}, false, base::time_never}); });
  }
  EXPECT_EQ(owner.disk.reads, 3);
  owner.disk.is_away = false;
  owner.run_for(1s);
  EXPECT_EQ(worker.got.size(), 3U);
  EXPECT_GT(owner.node_budget.used(base::TransitBudget::Use::bodies), 300'000U);
  for (const testing::FakeOwner::Request& request : owner.requests) {
    if (request.message->as<RunStep>().verb == RunStep::Verb::probe) {
      request.reply();
    }
  }
  EXPECT_EQ(owner.node_budget.used(base::TransitBudget::Use::bodies), 0U);
}

TEST_F(LargeBodiesTest, AHandlerThatThrowsStoresNoBody) {
  owner.handle([this] {
    add_reel("b", 100'000);
    throw std::runtime_error{"a bug"};
  });
  deliver();
  EXPECT_EQ(owner.disk.state.entries.size(), 1U);
}

TEST_F(LargeBodiesTest, AMessageBeyondTheLimitIsRefusedWithAdvice) {
  try {
    add_reel("b", LargeBody::bytes_max);
    ADD_FAILURE();
  } catch (const std::length_error& error) {
    EXPECT_NE(std::string{error.what()}.find("path or URL"), std::string::npos);
  }
}

}  // namespace
}  // namespace troupe::actors
