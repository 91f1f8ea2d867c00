#include "node/hosting/worker_runs.hpp"

#include <gtest/gtest.h>

#include <chrono>

#include "actors/testing/test_actors.hpp"
#include "actors/testing/test_system.hpp"

namespace troupe::node {
namespace {

class WorkerRunsTest : public ::testing::Test {
 protected:
  using State = actors::RunReport::State;
  static constexpr std::uint64_t number = actors::RunBook::run_bit | 7U;
  static constexpr base::ActorId owner{1};

  /// Returns the worker's sign of life for the job.
  control::Work begin(base::Duration silence_max = {}) {
    actors::JobOffer offer;
    offer.terms = {.timeout = std::chrono::hours{1}, .key = "film"};
    offer.job.wants_reply = true;
    book.note(number, {}, owner);
    control::Work sign;
    sign.running = number;
    sign.place = 1;
    sign.ticket = runs.begin(number, offer, worker, 1, silence_max).ticket;
    return sign;
  }
  State reported() {
    const auto reports = book.take_all(owner);
    return reports.contains(number) ? reports.at(number).state : State::unknown;
  }

  testing::TestSystem system;
  actors::AnyRef worker = system.spawn<testing::Counter>();
  base::ManualClock clock;
  actors::Timers timers;
  actors::RunBook book{clock, timers};
  WorkerRuns runs{book, clock, owner};
};

TEST_F(WorkerRunsTest, KeepTheirKeyProgressAndTimeLimitAtTheNextHolder) {
  control::Work sign = begin();
  EXPECT_EQ(reported(), State::unknown);
  WorkerRuns next{book, clock, owner};
  sign.progress_done = 3;
  sign.progress_total = 10;
  EXPECT_FALSE(next.note_sign(worker, sign));
  EXPECT_EQ(book.running().at(0).key, "film");
  EXPECT_EQ(book.running().at(0).done, 3U);
  sign.age = std::chrono::minutes{61};
  EXPECT_TRUE(next.note_sign(worker, sign));
  EXPECT_EQ(reported(), State::timed_out);
}

TEST_F(WorkerRunsTest, UseNoAttemptIfTheyNeverReachedTheirPlace) {
  (void)begin();
  runs.lose_place(worker, 2);
  EXPECT_EQ(runs.size(), 1U);
  runs.lose_place(worker, 1);
  EXPECT_EQ(reported(), State::not_begun);
}

TEST_F(WorkerRunsTest, OutliveTheConnectionOfASilentWorkerUntilItsSilenceMax) {
  (void)begin(std::chrono::seconds{120});
  clock.advance(std::chrono::seconds{30});
  runs.lose_worker(worker);
  runs.lose_silent();
  EXPECT_EQ(book.running().size(), 1U);
  clock.advance(std::chrono::seconds{91});
  runs.lose_silent();
  EXPECT_TRUE(book.running().empty());
}

TEST_F(WorkerRunsTest, AreLostAtOnceWithAWorkerThatIsKilled) {
  (void)begin(std::chrono::seconds{120});
  runs.lose_worker(worker);
  EXPECT_TRUE(book.running().empty());
}

TEST_F(WorkerRunsTest, EndForGoodIfAReleasedClientCannotSendTheReply) {
  (void)begin();
  control::Work result;
  result.done = number;
  result.reason = "ValueError: a reply has at most 16774656 bytes, this one 17000005";
  (void)runs.end(result);
  EXPECT_EQ(reported(), State::too_large);
}

}  // namespace
}  // namespace troupe::node
