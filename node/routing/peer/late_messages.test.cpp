#include "node/routing/peer/late_messages.hpp"

#include <gtest/gtest.h>

#include <chrono>

namespace troupe::node {
namespace {

using LateNumbers = std::vector<std::uint64_t>;

TEST(LateMessages, WaitForAllAcceptedOnesOfTheirName) {
  LateMessages late;
  late.note_accepted("a");
  late.note_accepted("a");
  EXPECT_FALSE(late.must_hold("b"));
  ASSERT_TRUE(late.hold("a", {3, base::time_never}) && late.hold("a", {4, base::time_never}));
  late.note_answer("a");
  EXPECT_EQ(late.release({}).free, LateNumbers{});
  late.note_answer("a");
  EXPECT_EQ(late.release({}).free, (LateNumbers{3, 4}));
  EXPECT_TRUE(late.must_hold("a")) << "the answers to 3 and 4 may not have left yet";
  EXPECT_EQ(late.release({}).free, LateNumbers{});
  EXPECT_FALSE(late.must_hold("a"));
}

TEST(LateMessages, NeedNotWaitForALongHandler) {
  LateMessages late;
  late.note_accepted("a");
  ASSERT_TRUE(late.hold("a", {2, base::time_never}));
  EXPECT_EQ(late.held_names(), std::vector<std::string>{"a"});
  late.note_arrival("a");
  EXPECT_EQ(late.release({}).free, LateNumbers{2});
  EXPECT_EQ(late.accepted().at("a"), 1U);
}

TEST(LateMessages, EndBeforeTheirDeadlines) {
  const base::TimePoint deadline{std::chrono::seconds{5}};
  LateMessages late;
  late.note_accepted("a");
  ASSERT_TRUE(late.hold("a", {2, deadline}));
  EXPECT_EQ(late.release({}).expired, LateNumbers{});
  EXPECT_EQ(late.release(deadline - std::chrono::milliseconds{10}).expired, LateNumbers{2});
}

}  // namespace
}  // namespace troupe::node
