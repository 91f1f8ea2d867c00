#include "actors/durable/job_offers.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/outbox_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class JobOffersTest : public testing::OutboxTest {
 protected:
  /// Returns the number of a job that is offered again.
  std::uint64_t lose_worker() {
    deliver({.key = "film"}, true);
    EXPECT_TRUE(begin_job());
    while (owner.requests.at(0).to == "runner") {
      owner.take_request().fail({AskError::Kind::may_have_run, base::Outcome::node_lost});
      owner.run_for(2s);
    }
    return owner.requests.at(0).message->as<JobOffer>().job.key.number;
  }
  void cancel() {
    owner.requests.clear();
    owner.handle([this] { outbox().cancel(message_type<testing::Coin>.id, "film"); });
  }
  [[nodiscard]] std::vector<std::uint64_t> withdrawn() const {
    std::vector<std::uint64_t> numbers;
    for (const auto& request : owner.requests) {
      if (request.to == "b" && request.message->as<JobOffer>().withdraws) {
        numbers.push_back(request.message->as<JobOffer>().job.key.number);
      }
    }
    return numbers;
  }
};

TEST_F(JobOffersTest, OfACancelledJobThatHasLostAWorkerAreWithdrawnAndNoOthers) {
  const std::uint64_t lost = lose_worker();
  deliver({}, true);
  cancel();
  EXPECT_EQ(withdrawn(), std::vector{lost});
  EXPECT_EQ(owner.requests.size(), 1U) << "the other offer keeps its place";
}

TEST_F(JobOffersTest, OfAnEarlierHolderAreWithdrawnWhenSuchAJobSucceeds) {
  const std::uint64_t lost = lose_worker();
  owner.restart();
  ASSERT_TRUE(begin_job());
  report(RunReport::State::replied);
  EXPECT_EQ(withdrawn(), std::vector{lost});
}

TEST_F(JobOffersTest, OfOtherJobsCostNoMessageAtACancel) {
  deliver({.key = "film"}, true);
  cancel();
  EXPECT_EQ(outbox().size(), 0U);
  EXPECT_TRUE(owner.requests.empty());
}

}  // namespace
}  // namespace troupe::actors
