#include "actors/cell/job_run.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "actors/testing/stepped_test.hpp"

namespace troupe::actors::job_board {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

struct JobOffer {
  std::string title = "baker";
  TROUPE_MESSAGE(JobOffer, title)
};
struct RunStep {
  std::uint64_t run = 5;
  TROUPE_MESSAGE(RunStep, run)
};

class Board : public Actor {
 public:
  using Protocol = actors::Protocol<JobOffer, RunStep>;
  void on(const JobOffer& /*unused*/) {}
  void on(const RunStep& /*unused*/) {}
};

class NamesakeOfAJobMessage : public testing::SteppedTest {
 protected:
  /// As it comes from this process, from another node, and from a client.
  template <class M>
  void expect_refusals(const std::string& name) {
    const ActorRef<Board> board = spawn<Board>({});
    const std::string advice = "Troupe uses the name '" + name + "' itself";
    auto asked = board.ask(M{}, 1min);
    EXPECT_EQ(board.tell(M{}), base::Outcome::accepted);
    const MessageType& type = message_type<M>;
    for (const bool by_name : {false, true}) {
      const base::Bytes body = by_name ? base::to_wire_by_name(M{}) : base::to_wire(M{});
      EXPECT_EQ(AnyRef{board}.pass_on(Envelope::encoded(BlockKind::message, type.id,
                                                        by_name ? 0 : type.shape(), body)),
                base::Outcome::accepted);
    }
    run();
    ASSERT_TRUE(asked.is_ready());
    const AskError error = asked.get().error();
    EXPECT_EQ(error.kind, AskError::Kind::not_run);
    EXPECT_THAT(error.reason, HasSubstr(advice));
    ASSERT_EQ(system.recent_dead_letters().size(), 4U);
    for (const DeadLetter& letter : system.recent_dead_letters()) {
      EXPECT_THAT(letter.cause, HasSubstr(advice));
    }
  }
};

TEST_F(NamesakeOfAJobMessage, IsNoOfferAndTellsWhatToDo) {
  expect_refusals<JobOffer>("JobOffer");
}

TEST_F(NamesakeOfAJobMessage, IsNoStepOfARunAndTellsWhatToDo) {
  expect_refusals<RunStep>("RunStep");
}

}  // namespace
}  // namespace troupe::actors::job_board
