#include "actors/jobs/run_permit.hpp"

#include <gtest/gtest.h>

#include "actors/jobs/testing/run_test.hpp"
#include "actors/request/coded_reason.hpp"

namespace troupe::actors {
namespace {

class RunPermitTest : public testing::RunTest {
 protected:
  OnPermit note_permit() {
    return [this](Permit given, const base::Bytes& /*unused*/) { permit = given; };
  }
  static AskError denial() { return {AskError::Kind::not_run, base::Outcome::cancelled}; }

  std::optional<Permit> permit;
};

TEST_F(RunPermitTest, IsAskedForWithTheAttemptOfItsOffer) {
  ask_to_begin(runner, offer, 1, note_permit());
  EXPECT_EQ(requests().at(0).message->as<RunStep>().attempt, 2U);
  answer();
  EXPECT_EQ(permit, Permit::given);
  ask_to_begin(runner, offer, 2, note_permit());
  answer(denial());
  EXPECT_EQ(permit, Permit::denied);
  ask_to_begin(runner, offer, 3, note_permit());
  answer(AskError{AskError::Kind::may_have_run, base::Outcome::expired});
  EXPECT_EQ(permit, Permit::unheard);
}

TEST_F(RunPermitTest, ThatComesEarlyWaitsForItsWorker) {
  const auto early = EarlyRun::ask(runner, offer, 1);
  answer();
  early->take(note_permit());
  early->give_up();
  EXPECT_EQ(permit, Permit::given);
  EXPECT_EQ(state_of(1), State::running);
}

TEST_F(RunPermitTest, ThatNoWorkerTakesHasNotBegunEvenBeforeItsSenderAnswers) {
  EarlyRun::ask(runner, offer, 1)->give_up();
  EXPECT_EQ(state_of(1), State::not_begun);
  EXPECT_EQ(CodedReason::in(report_of(1).why).code, ReasonCode::crew_stays_busy);
  answer(denial());
  EXPECT_EQ(state_of(1), State::unknown) << "no sender would ever forget it";
}

TEST_F(RunPermitTest, OfAProcessWaitsForTheStore) {
  std::uint64_t run = 0;
  for (const bool has_process : {false, true}) {
    for (const bool is_early : {false, true}) {
      offer.forgives_losses = has_process;
      offer.is_early = is_early;
      ask_to_begin(runner, offer, ++run, [](Permit, const base::Bytes&) {});
      EXPECT_EQ(requests().back().message->as<RunStep>().shows_attempt, has_process);
    }
  }
}

}  // namespace
}  // namespace troupe::actors
