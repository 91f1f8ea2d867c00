#include "actors/jobs/run_tracker.hpp"

#include <gtest/gtest.h>

#include <set>

#include "actors/jobs/testing/run_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class RunTrackerTest : public testing::RunTest {
 protected:
  static constexpr base::ActorId worker{7};

  JobContext begin(std::uint64_t run, base::Duration timeout = {}) {
    offer.terms.key = "film";
    tracker.note_offer(run, offer);
    const JobContext job{
        tracker.begin(run, offer, [this](bool keeps_place) { stops += keeps_place ? "k" : "f"; })};
    if (timeout > 0s) {
      tracker.limit_time(run, timeout, worker);
    }
    return job;
  }

  std::string stops;  ///< "f" frees the worker slot, and "k" keeps it
};

TEST_F(RunTrackerTest, DropsTheResultOfARunWhoseTimeIsOver) {
  const JobContext job = begin(1, 1s);
  advance(999ms);
  EXPECT_FALSE(job.stop_requested());
  advance(1ms);
  EXPECT_TRUE(job.stop_token().stop_requested());
  tracker.cancel(1);
  tracker.note(1, {State::replied});
  EXPECT_EQ(state_of(1), State::timed_out);
  EXPECT_EQ(stops, "f");
}

TEST_F(RunTrackerTest, OutputIsASignOfLifeButExtendsNoTimeLimit) {
  const JobContext job = begin(1, 4s);
  detail::JobState& state = *detail::state_of_job(job);
  state.process_stop_time = 1s;
  advance(1s);
  ProcessHost::of(&state)->on_output(state, "frame=1");
  advance(1s);
  ProcessHost::of(&state)->on_processor_use(state);
  advance(1s);
  EXPECT_EQ(tracker.running().at(0).quiet, 2s);
  EXPECT_EQ(tracker.running().at(0).idle, 1s);
  advance(1s);
  EXPECT_TRUE(job.stop_requested());
}

TEST_F(RunTrackerTest, TellsNothingOfAStoppedRunUntilItsLastProcessHasEnded) {
  std::uint64_t run = 0;
  for (const State end : {State::timed_out, State::cancelled, State::failed}) {
    const JobContext job = begin(++run, 1s);
    detail::JobState& state = *detail::state_of_job(job);
    ASSERT_TRUE(state.add_process() && state.add_process());
    EXPECT_EQ(state_of(run), State::running);
    if (end == State::cancelled) {
      tracker.cancel(run);
    } else if (end == State::failed) {
      (void)tracker.stop_all("a drain");
    }
    advance(1s);
    EXPECT_TRUE(job.stop_requested());
    EXPECT_FALSE(state.add_process());
    state.remove_process();
    tracker.note(run, {State::replied});
    advance(1min);
    tracker.cancel(run);
    EXPECT_TRUE(sender.got.empty()) << "a sender that has cancelled takes any sign for the end";
    EXPECT_TRUE(tracker.awaits_processes());
    state.add_output("cleaned up");
    state.remove_process();
    advance(1s);
    EXPECT_EQ(sender.got.size(), 1U);
    EXPECT_EQ(state_of(run), end);
    EXPECT_EQ(report_of(run).details.output, "cleaned up");
    EXPECT_GT(report_of(run).details.ran, 1min);
    tracker.forget(run);
    EXPECT_FALSE(tracker.awaits_processes());
  }
}

TEST_F(RunTrackerTest, EndsACancelledRunWhenItsHandlerReturnsOrIsAbandoned) {
  for (const std::uint64_t run : {1U, 2U}) {
    (void)begin(run);
    tracker.cancel(run);
  }
  tracker.note(1, {State::replied});
  EXPECT_EQ(state_of(1), State::cancelled);
  EXPECT_EQ(state_of(2), State::running);
  advance(RunTracker::stop_grace);
  EXPECT_EQ(state_of(2), State::cancelled);
}

TEST_F(RunTrackerTest, ForgetsAShortageThatHasPassed) {
  tracker.note_shortage("no pipe");
  advance(10s);
  EXPECT_EQ(tracker.shortage(), "no pipe");
  advance(10s);
  EXPECT_EQ(tracker.shortage(), "");
}

TEST_F(RunTrackerTest, CountsNoTimeInWhichTheWorkerHadNoTurns) {
  const JobContext job = begin(1, 10s);
  advance(4s);
  tracker.pause_time(worker);
  advance(1h);
  tracker.resume_time(worker);
  advance(5s);
  EXPECT_FALSE(job.stop_requested());
  advance(1s);
  EXPECT_EQ(state_of(1), State::timed_out);
}

TEST_F(RunTrackerTest, LeavesARecalledHandlerItsWorkerSlotUntilItsTimeIsOver) {
  const JobContext job = begin(1, 10s);
  tracker.cancel(1, true);
  tracker.forget(1);
  EXPECT_TRUE(job.stop_requested());
  EXPECT_EQ(stops, "k");
  advance(10s);
  EXPECT_EQ(stops, "kf");
}

TEST_F(RunTrackerTest, StopsAnExternalRunThatHasEndedInWhateverOrderTheNewsComes) {
  constexpr base::ActorId owner{3};
  std::uint64_t run = 0;
  for (const std::string_view order : {"afw", "awf", "faw", "fwa", "waf", "wfa", "fw"}) {
    ++run;
    std::shared_ptr<detail::JobState> state;
    for (const char news : order) {
      if (news == 'a') {
        tracker.adopt(run, {State::cancelled}, owner);
      } else if (news == 'f') {
        tracker.forget(run, owner);
      } else {  // its worker tells of it
        tracker.note(run, {}, owner);
        state = tracker.begin(run, offer, {});
      }
    }
    EXPECT_TRUE(!state || state->stop.stop_requested()) << order;
  }
}

TEST_F(RunTrackerTest, StopsAllRunsButCountsNoAttemptOfOneThatHasNotBegun) {
  const JobContext job = begin(1);
  tracker.note_offer(2, offer);
  EXPECT_EQ(tracker.stop_all("a drain"), (std::map<std::string, std::uint32_t>{{"pool", 1}}));
  EXPECT_TRUE(job.stop_requested());
  EXPECT_EQ(std::pair(state_of(1), state_of(2)), std::pair(State::failed, State::not_begun));
  EXPECT_EQ(report_of(1).why, "a drain");
  EXPECT_TRUE(tracker.is_at_work(1));
}

TEST_F(RunTrackerTest, KeepsAReportUntilItsSenderHasNoMoreNeedOfIt) {
  using Kind = AskError::Kind;
  (void)begin(1);
  tracker.note(1, {State::replied});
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

TEST_F(RunTrackerTest, LetsANodeLeaveOnceNoSenderNeedsItsFreshReports) {
  requests().clear();
  (void)begin(1);
  tracker.note(1, {State::replied});
  tracker.inquire_after_fresh_reports();
  EXPECT_TRUE(requests().empty());
  advance(1s);
  for (const base::Outcome outcome : {base::Outcome::mailbox_full, base::Outcome::no_such_actor}) {
    tracker.inquire_after_fresh_reports();
    tracker.inquire_after_fresh_reports();
    ASSERT_EQ(requests().size(), 1U);
    answer(AskError{AskError::Kind::not_run, outcome});
    EXPECT_TRUE(tracker.has_fresh_report());
    advance(RunTracker::await_time);
  }
  tracker.inquire_after_fresh_reports();
  answer();
  EXPECT_FALSE(tracker.has_fresh_report());
}

TEST_F(RunTrackerTest, KeepsALeavingNodeForASenderThatHasCountedARunWhichDidNotBegin) {
  tracker.note_offer(1, offer);
  tracker.note(1, {State::not_begun});
  advance(RunTracker::await_time);
  EXPECT_FALSE(tracker.has_fresh_report()) << "no sender has asked for it";
  EXPECT_EQ(state_of(1), State::not_begun);
  EXPECT_TRUE(tracker.has_fresh_report()) << "its sender may move before it has stored that";
  requests().clear();
  tracker.inquire_after_fresh_reports();
  answer();
  EXPECT_FALSE(tracker.has_fresh_report());
}

TEST_F(RunTrackerTest, DropsAnOldReportForASenderThatIsGoneOrUnknown) {
  (void)begin(1);
  tracker.note(1, {State::replied});
  tracker.note(2, {State::replied});
  advance(61min);
  answer(AskError{AskError::Kind::not_run, base::Outcome::no_such_actor});
  EXPECT_EQ(state_of(1), State::unknown);
  EXPECT_EQ(state_of(2), State::unknown);
}

TEST_F(RunTrackerTest, MarksOnlyTheRunsThatADrainStopsAsInterrupted) {
  (void)begin(1);
  (void)tracker.stop_all("declared down");
  (void)begin(2);
  (void)tracker.stop_all("a drain", RunTracker::StopCause::drain);
  tracker.note(2, {State::failed, "its handler has thrown"});
  EXPECT_FALSE(report_of(1).details.is_interrupted);
  EXPECT_TRUE(report_of(2).details.is_interrupted);
}

TEST_F(RunTrackerTest, AsksOnlyAboutARunThatNobodyAwaits) {
  const JobContext job = begin(1);
  for (int poll = 0; poll < 5; ++poll) {
    EXPECT_EQ(state_of(1), State::running);
    advance(RunTracker::await_time);
  }
  EXPECT_TRUE(requests().empty());
  for (const base::Outcome outcome : {base::Outcome::expired, base::Outcome::node_lost,
                                      base::Outcome::mailbox_full, base::Outcome::no_such_actor}) {
    advance(RunTracker::await_time);
    advance(RunTracker::await_time);
    ASSERT_EQ(requests().size(), 1U);
    answer(AskError{AskError::Kind::not_run, outcome});
    EXPECT_FALSE(job.stop_requested());
  }
  advance(RunTracker::report_kept);
  answer(AskError{AskError::Kind::not_run, base::Outcome::no_such_actor});
  EXPECT_TRUE(job.stop_requested());
}

TEST_F(RunTrackerTest, AsksAboutManyRunsInTurns) {
  constexpr std::uint64_t runs = 4 * RunTracker::inquiries_a_poll;
  for (std::uint64_t run = 1; run <= runs; ++run) {
    offer.job.key = {"sender/" + std::to_string(run), 1, run};
    (void)begin(run);
  }
  std::set<std::uint64_t> asked;
  for (int poll = 0; poll < 4; ++poll) {
    advance(RunTracker::await_time);
    EXPECT_EQ(requests().size(), RunTracker::inquiries_a_poll);
    while (!requests().empty()) {
      asked.insert(requests().front().message->as<RunStep>().run);
      answer(AskError{AskError::Kind::not_run, base::Outcome::expired});
    }
  }
  EXPECT_EQ(asked.size(), runs);
}

TEST_F(RunTrackerTest, LetsFewInquiriesWaitForOneSender) {
  for (std::uint64_t run = 1; run <= 1'000; ++run) {
    offer.job.key = {run < 1'000 ? "silent" : "other", 1, run};
    (void)begin(run);
  }
  advance(RunTracker::await_time);
  advance(RunTracker::await_time);
  EXPECT_EQ(requests().size(), RunTracker::open_inquiries_a_sender + 1);
}

TEST_F(RunTrackerTest, KeepsALargeReplyUntilItsSenderHasRoom) {
  tracker.note_offer(1, offer);
  EXPECT_EQ(report_of(1, 1'000).state, State::running);
  tracker.note(1, {State::replied, {}, base::Bytes(5'000)});
  EXPECT_EQ(sender.got.back()->as<RunReport>().state, State::ready);
  EXPECT_EQ(report_of(1, 4'999).reply_bytes(), 5'000U);
  EXPECT_EQ(report_of(1, 5'000).reply.size(), 5'000U);
  EXPECT_EQ(report_of(1).reply.size(), 5'000U) << "without a limit";
  budget.set_limit(1'000);
  EXPECT_TRUE(tracker.lacks_room());
  tracker.forget(1);
  EXPECT_FALSE(tracker.lacks_room());
}

TEST_F(RunTrackerTest, DropsTheResultsThatNoSenderAsksForWhenTheyFillTheBudget) {
  budget.set_limit(1'000);
  tracker.note_offer(1, offer);
  for (const std::uint64_t run : {1, 2, 3}) {
    tracker.note(run, {State::replied, {}, base::Bytes(5'000)});
  }
  EXPECT_EQ(report_of(2, 1).state, State::ready);
  advance(RunTracker::report_awaited + RunTracker::await_time);
  EXPECT_EQ(state_of(1), State::replied);
  EXPECT_EQ(state_of(2), State::replied);
  EXPECT_EQ(state_of(3), State::unknown);
}

TEST_F(RunTrackerTest, KeepsAResultThatCameInTime) {
  const JobContext job = begin(1, 1s);
  tracker.note(1, {State::replied});
  advance(2s);
  tracker.cancel(1);
  EXPECT_EQ(state_of(1), State::replied);
  EXPECT_FALSE(job.stop_requested());
}

TEST_F(RunTrackerTest, BeginsNoRunThatWasCancelledWhileItsPermitTravelled) {
  tracker.note(1, {});
  tracker.cancel(1);
  EXPECT_EQ(tracker.begin(1, {}, {}), nullptr);
}

TEST_F(RunTrackerTest, StopsARunThatItsSenderForgetsAndKeepsNoReportOfIt) {
  const JobContext job = begin(1);
  tracker.forget(1);
  EXPECT_TRUE(job.stop_requested());
  tracker.note(1, {State::replied});
  EXPECT_FALSE(tracker.has_fresh_report());
}

TEST_F(RunTrackerTest, ListsHandlersUntilTheyReturn) {
  begin(1).progress(3, 4);
  advance(2s);
  tracker.cancel(1);
  const RunningJob job = tracker.running().at(0);
  EXPECT_EQ(std::tie(job.receiver, job.key, job.attempt, job.age, job.done, job.is_stopped),
            std::tuple("pool", "film", 2U, 2s, 3U, true));
  tracker.note(1, {State::failed});
  EXPECT_TRUE(tracker.running().empty());
}

TEST_F(RunTrackerTest, CountsARunFromItsOfferOn) {
  tracker.note_offer(1, offer);
  tracker.note_offer(2, {.job = {}, .sender = {}, .receiver = "other"});
  advance(1s);
  tracker.note_offer(3, offer);
  EXPECT_EQ(tracker.count_open("pool", 0s), 2U);
  EXPECT_EQ(tracker.count_open("pool", 1s), 1U);
  tracker.cancel(1);
  EXPECT_EQ(tracker.count_open("pool", 1s), 0U);
}

TEST_F(RunTrackerTest, BoundsTheThreadsThatAreLeft) {
  for (std::uint64_t run = 0; run <= RunTracker::left_threads_max; ++run) {
    (void)begin(run);
    tracker.cancel(run);
    EXPECT_EQ(tracker.leave_thread(run), run < RunTracker::left_threads_max);
  }
  tracker.note(0, {State::replied});
  EXPECT_TRUE(tracker.leave_thread(RunTracker::left_threads_max));
  EXPECT_EQ(tracker.left_threads(), RunTracker::left_threads_max);
}

TEST_F(RunTrackerTest, GivesBackTheTimeThatAJobHasWaitedForHelpers) {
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
