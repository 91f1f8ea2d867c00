#include "actors/jobs/run_book.hpp"

#include <gtest/gtest.h>

#include <set>

#include "actors/jobs/testing/run_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class RunBookTest : public testing::RunTest {
 protected:
  static constexpr base::ActorId worker{7};

  JobContext begin(std::uint64_t run, base::Duration timeout = {}) {
    offer.terms.key = "film";
    book.note_offer(run, offer);
    const JobContext job{
        book.begin(run, offer, [this](bool keeps_place) { stops += keeps_place ? "k" : "f"; })};
    if (timeout > 0s) {
      book.limit_time(run, timeout, worker);
    }
    return job;
  }

  std::string stops;  ///< "f" frees the place, and "k" keeps it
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
  EXPECT_EQ(stops, "f");
}

TEST_F(RunBookTest, OutputIsASignOfLifeButExtendsNoTimeLimit) {
  const JobContext job = begin(1, 4s);
  detail::JobState& state = *detail::state_of_job(job);
  state.process_stop_time = 1s;
  advance(1s);
  ProcessHost::of(&state)->on_output(state, "frame=1");
  advance(1s);
  ProcessHost::of(&state)->on_processor_use(state);
  advance(1s);
  EXPECT_EQ(book.running().at(0).quiet, 2s);
  EXPECT_EQ(book.running().at(0).idle, 1s);
  advance(1s);
  EXPECT_TRUE(job.stop_requested());
}

TEST_F(RunBookTest, TellsNothingOfAStoppedRunUntilItsLastProcessHasEnded) {
  std::uint64_t run = 0;
  for (const State end : {State::timed_out, State::cancelled, State::failed}) {
    const JobContext job = begin(++run, 1s);
    detail::JobState& state = *detail::state_of_job(job);
    ASSERT_TRUE(state.add_process() && state.add_process());
    EXPECT_EQ(state_of(run), State::running);
    if (end == State::cancelled) {
      book.cancel(run);
    } else if (end == State::failed) {
      (void)book.stop_all("a drain");
    }
    advance(1s);
    EXPECT_TRUE(job.stop_requested());
    EXPECT_FALSE(state.add_process());
    state.remove_process();
    book.note(run, {State::replied});
    advance(1min);
    book.cancel(run);
    EXPECT_TRUE(sender.got.empty()) << "a sender that has cancelled takes any sign for the end";
    EXPECT_TRUE(book.awaits_processes());
    state.add_output("cleaned up");
    state.remove_process();
    advance(1s);
    EXPECT_EQ(sender.got.size(), 1U);
    EXPECT_EQ(state_of(run), end);
    EXPECT_EQ(report_of(run).details.output, "cleaned up");
    EXPECT_GT(report_of(run).details.ran, 1min);
    book.forget(run);
    EXPECT_FALSE(book.awaits_processes());
  }
}

TEST_F(RunBookTest, EndsACancelledRunWhenItsHandlerReturnsOrIsAbandoned) {
  for (const std::uint64_t run : {1U, 2U}) {
    (void)begin(run);
    book.cancel(run);
  }
  book.note(1, {State::replied});
  EXPECT_EQ(state_of(1), State::cancelled);
  EXPECT_EQ(state_of(2), State::running);
  advance(RunBook::stop_grace);
  EXPECT_EQ(state_of(2), State::cancelled);
}

TEST_F(RunBookTest, ForgetsAShortageThatHasPassed) {
  book.note_shortage("no pipe");
  advance(10s);
  EXPECT_EQ(book.shortage(), "no pipe");
  advance(10s);
  EXPECT_EQ(book.shortage(), "");
}

TEST_F(RunBookTest, CountsNoTimeInWhichTheWorkerHadNoTurns) {
  const JobContext job = begin(1, 10s);
  advance(4s);
  book.pause_time(worker);
  advance(1h);
  book.resume_time(worker);
  advance(5s);
  EXPECT_FALSE(job.stop_requested());
  advance(1s);
  EXPECT_EQ(state_of(1), State::timed_out);
}

TEST_F(RunBookTest, LeavesARecalledHandlerItsPlaceUntilItsTimeIsOver) {
  const JobContext job = begin(1, 10s);
  book.cancel(1, true);
  book.forget(1);
  EXPECT_TRUE(job.stop_requested());
  EXPECT_EQ(stops, "k");
  advance(10s);
  EXPECT_EQ(stops, "kf");
}

TEST_F(RunBookTest, StopsAnExternalRunThatHasEndedInWhateverOrderTheNewsComes) {
  constexpr base::ActorId owner{3};
  std::uint64_t run = 0;
  for (const std::string_view order : {"afw", "awf", "faw", "fwa", "waf", "wfa", "fw"}) {
    ++run;
    std::shared_ptr<detail::JobState> state;
    for (const char news : order) {
      if (news == 'a') {
        book.adopt(run, {State::cancelled}, owner);
      } else if (news == 'f') {
        book.forget(run, owner);
      } else {  // its worker tells of it
        book.note(run, {}, owner);
        state = book.begin(run, offer, {});
      }
    }
    EXPECT_TRUE(!state || state->stop.stop_requested()) << order;
  }
}

TEST_F(RunBookTest, StopsAllRunsButCountsNoAttemptOfOneThatHasNotBegun) {
  const JobContext job = begin(1);
  book.note_offer(2, offer);
  EXPECT_EQ(book.stop_all("a drain"), (std::map<std::string, std::uint32_t>{{"pool", 1}}));
  EXPECT_TRUE(job.stop_requested());
  EXPECT_EQ(std::pair(state_of(1), state_of(2)), std::pair(State::failed, State::not_begun));
  EXPECT_EQ(report_of(1).why, "a drain");
  EXPECT_TRUE(book.is_at_work(1));
}

TEST_F(RunBookTest, KeepsAReportUntilItsSenderHasNoMoreNeedOfIt) {
  using Kind = AskError::Kind;
  (void)begin(1);
  book.note(1, {State::replied});
  for (const AskError& error : {AskError{Kind::may_have_run, base::Outcome::expired},
                                AskError{Kind::may_have_run, base::Outcome::node_lost},
                                AskError{Kind::not_run, base::Outcome::mailbox_full}}) {
    advance(61min);
    answer(error);
    EXPECT_EQ(state_of(1), State::replied);
  }
  advance(61min);
  answer();
  EXPECT_EQ(state_of(1), State::unknown);
}

TEST_F(RunBookTest, LetsANodeLeaveOnceNoSenderNeedsItsFreshReports) {
  requests().clear();
  (void)begin(1);
  book.note(1, {State::replied});
  book.inquire_after_fresh_reports();
  EXPECT_TRUE(requests().empty());
  advance(1s);
  for (const base::Outcome outcome : {base::Outcome::mailbox_full, base::Outcome::no_such_actor}) {
    book.inquire_after_fresh_reports();
    book.inquire_after_fresh_reports();
    ASSERT_EQ(requests().size(), 1U);
    answer(AskError{AskError::Kind::not_run, outcome});
    EXPECT_TRUE(book.has_fresh_report());
    advance(RunBook::await_time);
  }
  book.inquire_after_fresh_reports();
  answer();
  EXPECT_FALSE(book.has_fresh_report());
}

TEST_F(RunBookTest, KeepsALeavingNodeForASenderThatHasCountedARunWhichDidNotBegin) {
  book.note_offer(1, offer);
  book.note(1, {State::not_begun});
  advance(RunBook::await_time);
  EXPECT_FALSE(book.has_fresh_report()) << "no sender has asked for it";
  EXPECT_EQ(state_of(1), State::not_begun);
  EXPECT_TRUE(book.has_fresh_report()) << "its sender may move before it has stored that";
  requests().clear();
  book.inquire_after_fresh_reports();
  answer();
  EXPECT_FALSE(book.has_fresh_report());
}

TEST_F(RunBookTest, DropsAnOldReportForASenderThatIsGoneOrUnknown) {
  (void)begin(1);
  book.note(1, {State::replied});
  book.note(2, {State::replied});
  advance(61min);
  answer(AskError{AskError::Kind::not_run, base::Outcome::no_such_actor});
  EXPECT_EQ(state_of(1), State::unknown);
  EXPECT_EQ(state_of(2), State::unknown);
}

TEST_F(RunBookTest, MarksOnlyTheRunsThatADrainStopsAsInterrupted) {
  (void)begin(1);
  (void)book.stop_all("declared down");
  (void)begin(2);
  (void)book.stop_all("a drain", RunBook::StopCause::drain);
  book.note(2, {State::failed, "its handler has thrown"});
  EXPECT_FALSE(report_of(1).details.is_interrupted);
  EXPECT_TRUE(report_of(2).details.is_interrupted);
}

TEST_F(RunBookTest, AsksOnlyAboutARunThatNobodyAwaits) {
  const JobContext job = begin(1);
  for (int look = 0; look < 5; ++look) {
    EXPECT_EQ(state_of(1), State::running);
    advance(RunBook::await_time);
  }
  EXPECT_TRUE(requests().empty());
  for (const base::Outcome outcome : {base::Outcome::expired, base::Outcome::node_lost,
                                      base::Outcome::mailbox_full, base::Outcome::no_such_actor}) {
    advance(RunBook::await_time);
    advance(RunBook::await_time);
    ASSERT_EQ(requests().size(), 1U);
    answer(AskError{AskError::Kind::not_run, outcome});
    EXPECT_FALSE(job.stop_requested());
  }
  advance(RunBook::report_kept);
  answer(AskError{AskError::Kind::not_run, base::Outcome::no_such_actor});
  EXPECT_TRUE(job.stop_requested());
}

TEST_F(RunBookTest, AsksAboutManyRunsInTurns) {
  constexpr std::uint64_t runs = 4 * RunBook::inquiries_a_look;
  for (std::uint64_t run = 1; run <= runs; ++run) {
    offer.job.key = {"sender/" + std::to_string(run), 1, run};
    (void)begin(run);
  }
  std::set<std::uint64_t> asked;
  for (int look = 0; look < 4; ++look) {
    advance(RunBook::await_time);
    EXPECT_EQ(requests().size(), RunBook::inquiries_a_look);
    while (!requests().empty()) {
      asked.insert(requests().front().message->as<RunStep>().run);
      answer(AskError{AskError::Kind::not_run, base::Outcome::expired});
    }
  }
  EXPECT_EQ(asked.size(), runs);
}

TEST_F(RunBookTest, LetsFewInquiriesWaitForOneSender) {
  for (std::uint64_t run = 1; run <= 1'000; ++run) {
    offer.job.key = {run < 1'000 ? "silent" : "other", 1, run};
    (void)begin(run);
  }
  advance(RunBook::await_time);
  advance(RunBook::await_time);
  EXPECT_EQ(requests().size(), RunBook::open_inquiries_a_sender + 1);
}

TEST_F(RunBookTest, KeepsALargeReplyUntilItsSenderHasRoom) {
  book.note_offer(1, offer);
  EXPECT_EQ(report_of(1, 1'000).state, State::running);
  book.note(1, {State::replied, {}, base::Bytes(5'000)});
  EXPECT_EQ(sender.got.back()->as<RunReport>().state, State::ready);
  EXPECT_EQ(report_of(1, 4'999).reply_bytes(), 5'000U);
  EXPECT_EQ(report_of(1, 5'000).reply.size(), 5'000U);
  EXPECT_EQ(report_of(1).reply.size(), 5'000U) << "without a limit";
  budget.set_limit(1'000);
  EXPECT_TRUE(book.lacks_room());
  book.forget(1);
  EXPECT_FALSE(book.lacks_room());
}

TEST_F(RunBookTest, DropsTheResultsThatNoSenderAsksForWhenTheyFillTheBudget) {
  budget.set_limit(1'000);
  book.note_offer(1, offer);
  for (const std::uint64_t run : {1, 2, 3}) {
    book.note(run, {State::replied, {}, base::Bytes(5'000)});
  }
  EXPECT_EQ(report_of(2, 1).state, State::ready);
  advance(RunBook::report_awaited + RunBook::await_time);
  EXPECT_EQ(state_of(1), State::replied);
  EXPECT_EQ(state_of(2), State::replied);
  EXPECT_EQ(state_of(3), State::unknown);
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
  book.note_offer(1, offer);
  book.note_offer(2, {.job = {}, .sender = {}, .receiver = "other"});
  advance(1s);
  book.note_offer(3, offer);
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

TEST_F(RunBookTest, GivesBackTheTimeThatAJobHasWaitedForHelpers) {
  const JobContext job = begin(1, 6s);
  const JobContext unkillable = begin(2, 6s);
  const detail::JobState& state = *detail::state_of_job(job);
  ProcessHost& host = *ProcessHost::of(&state);
  advance(2s);
  host.on_grace(state, true);
  host.on_grace(*detail::state_of_job(unkillable), true);
  EXPECT_EQ(host.time_left(state), 4s);
  advance(4s);
  host.on_grace(state, false);
  EXPECT_EQ(host.time_left(state), 0s) << "the next helper gets no grace";
  advance(3'900ms);
  EXPECT_FALSE(job.stop_requested());
  advance(1s);
  EXPECT_TRUE(job.stop_requested());
  advance(1min);
  advance(1s);
  EXPECT_TRUE(unkillable.stop_requested());
}

}  // namespace
}  // namespace troupe::actors
