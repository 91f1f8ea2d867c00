#include "clients/cpp/node_check.hpp"

#include <gtest/gtest.h>

namespace troupe::clients {
namespace {

TEST(NodeCheck, HoldsTheFirstMessagesOnlyBrieflyAndAsksOneQuestionAtATime) {
  const base::TimePoint now{std::chrono::hours{1}};
  NodeCheck check;
  check.begin("a", now);
  EXPECT_FALSE(check.take_question(false, now));
  EXPECT_TRUE(check.take_question(true, now));
  EXPECT_TRUE(check.holds_messages(now));
  EXPECT_FALSE(check.holds_messages(now + NodeCheck::hold_max));
  EXPECT_FALSE(check.take_question(true, now + NodeCheck::interval));
  check.note_answer(true, now);
  EXPECT_TRUE(check.take_question(true, now + NodeCheck::interval));
  EXPECT_FALSE(check.holds_messages(now + NodeCheck::interval));
}

TEST(NodeCheck, RestsAfterARoundInWhichNoNodeServes) {
  const base::TimePoint now{std::chrono::hours{1}};
  NodeCheck check;
  for (const char* node : {"a", "b"}) {
    check.begin(node, now);
    check.note_answer(false, now);
    EXPECT_TRUE(check.wants_move(now));
    check.note_move(now);
  }
  check.begin("a", now);
  check.note_answer(false, now);
  EXPECT_FALSE(check.holds_messages(now));
  EXPECT_TRUE(check.wants_move(now + NodeCheck::stay_time));
  check.note_stream(now + NodeCheck::interval);
  EXPECT_FALSE(check.wants_move(now + NodeCheck::stay_time));
}

}  // namespace
}  // namespace troupe::clients
