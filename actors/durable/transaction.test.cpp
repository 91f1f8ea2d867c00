#include "actors/durable/transaction.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using Numbers = std::vector<std::int64_t>;

Numbers numbers_of(const std::vector<ActorState::Output>& outputs) {
  Numbers numbers;
  for (const ActorState::Output& output : outputs) {
    numbers.push_back(value_in<testing::Coin>(*output.message)->cents);
  }
  return numbers;
}

/// Its handler has sent the message 1 and the reply 2, has waited, and has sent 3 and the call 4.
class TransactionTest : public ::testing::Test {
 protected:
  TransactionTest() {
    state_.put({.to = {}, .message = testing::coin(1)});
    state_.put({.to = {}, .message = testing::coin(2), .awaits_commit = true});
    transaction_.hold({7}, state_);
    at_wait_ = numbers_of(state_.take_fresh());
    state_.put({.to = {}, .message = testing::coin(3)});
    state_.put({.to = {}, .message = testing::coin(4), .outlasts_undo = true});
  }

  ActorState state_{nullptr};
  Transaction transaction_;
  Numbers at_wait_;
};

TEST_F(TransactionTest, LetsMessagesLeaveAtAWaitAndRepliesAtTheCommit) {
  EXPECT_EQ(transaction_.held(), base::ActorId{7});
  EXPECT_EQ(at_wait_, Numbers{1});
  transaction_.commit(state_);
  EXPECT_EQ(numbers_of(state_.take_fresh()), (Numbers{2, 3, 4}));
}

TEST_F(TransactionTest, AnUndoDropsAllButTheCallsThatTheHandlerWaitsFor) {
  EXPECT_EQ(numbers_of(transaction_.undo(state_)), (Numbers{2, 3}));
  EXPECT_EQ(numbers_of(state_.take_fresh()), Numbers{4});
}

TEST(StoredPart, NeedsAChangeAndIsMeantAfterSaved) {
  using enum StoredPart;
  EXPECT_EQ(part_after(none, false, true), none);
  EXPECT_EQ(part_after(none, true, false), by_wait);
  EXPECT_EQ(part_after(by_wait, false, false), by_wait);
  EXPECT_EQ(part_after(by_wait, false, true), by_saved);
  EXPECT_EQ(part_after(by_saved, true, false), by_saved);
}

TEST(StoredPart, ThatWasNotMeantLeavesARefusalOpen) {
  const AskError refusal = Refusal{"no"}.error();
  EXPECT_EQ(error_after(StoredPart::none, refusal).text(), "no");
  EXPECT_EQ(error_after(StoredPart::by_saved, refusal).text(), "no");
  const AskError open = error_after(StoredPart::by_wait, refusal);
  EXPECT_TRUE(open.kind == AskError::Kind::may_have_run && open.is_exception());
  EXPECT_TRUE(open.reason.ends_with("The reason: no")) << open.reason;
}

}  // namespace
}  // namespace troupe::actors
