#include "actors/cell/run_book.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class RunBookTest : public ::testing::Test {
 protected:
  using State = RunReport::State;

  JobContext begin(std::uint64_t run, base::Duration timeout = {}) {
    book.note(run, {});
    const JobOffer offer{
        .job = {}, .sender = {}, .terms = {timeout, 0, "film"}, .attempt = 2, .receiver = "pool"};
    return JobContext{book.begin(run, offer, [this] { ++stops; })};
  }
  void advance(base::Duration time) {
    clock.advance(time);
    timers.run_due(clock.now());
  }
  State state_of(std::uint64_t run) {
    book.await(run, {{&sender, {1}}, false, base::time_never});
    return sender.got.back()->as<RunReport>().state;
  }

  base::ManualClock clock;
  Timers timers;
  testing::FakeSink sender{"sender"};
  RunBook book{clock, timers};
  int stops = 0;
};

TEST_F(RunBookTest, DropsTheResultOfARunWhoseTimeIsOver) {
  const JobContext job = begin(1, 1s);
  advance(999ms);
  EXPECT_FALSE(job.stop_requested());
  advance(1ms);
  EXPECT_TRUE(job.stop_token().stop_requested());
  book.cancel(1);
  book.note(1, {State::replied});
  EXPECT_EQ(state_of(1), State::timed_out);
  EXPECT_EQ(stops, 1);
}

TEST_F(RunBookTest, KeepsAResultThatCameInTime) {
  const JobContext job = begin(1, 1s);
  book.note(1, {State::replied});
  advance(2s);
  book.cancel(1);
  EXPECT_EQ(state_of(1), State::replied);
  EXPECT_FALSE(job.stop_requested());
}

TEST_F(RunBookTest, BeginsNoRunThatWasCancelledWhileItsPermitTravelled) {
  book.note(1, {});
  book.cancel(1);
  EXPECT_EQ(book.begin(1, {}, {}), nullptr);
}

TEST_F(RunBookTest, StopsARunThatItsSenderForgetsAndKeepsNoReportOfIt) {
  const JobContext job = begin(1);
  book.forget(1);
  EXPECT_TRUE(job.stop_requested());
  book.note(1, {State::replied});
  EXPECT_FALSE(book.has_fresh_report());
}

TEST_F(RunBookTest, ListsHandlersUntilTheyReturn) {
  begin(1).progress(3, 4);
  advance(2s);
  book.cancel(1);
  const RunningJob job = book.running().at(0);
  EXPECT_EQ(std::tie(job.receiver, job.key, job.attempt, job.age, job.done, job.is_stopped),
            std::tuple("pool", "film", 2U, 2s, 3U, true));
  book.note(1, {State::failed});
  EXPECT_TRUE(book.running().empty());
}

TEST_F(RunBookTest, CountsARunFromItsOfferOn) {
  book.note_offer(1, "pool");
  book.note_offer(2, "other");
  advance(1s);
  book.note_offer(3, "pool");
  EXPECT_EQ(book.count_open("pool", 0s), 2U);
  EXPECT_EQ(book.count_open("pool", 1s), 1U);
  book.cancel(1);
  EXPECT_EQ(book.count_open("pool", 1s), 0U);
}

TEST_F(RunBookTest, BoundsTheThreadsThatAreLeft) {
  for (std::uint64_t run = 0; run <= RunBook::left_threads_max; ++run) {
    (void)begin(run);
    book.cancel(run);
    EXPECT_EQ(book.leave_thread(run), run < RunBook::left_threads_max);
  }
  book.note(0, {State::replied});
  EXPECT_TRUE(book.leave_thread(RunBook::left_threads_max));
  EXPECT_EQ(book.left_threads(), RunBook::left_threads_max);
}

}  // namespace
}  // namespace troupe::actors
