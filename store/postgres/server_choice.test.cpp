#include "store/postgres/server_choice.hpp"

#include <gtest/gtest.h>

#include <chrono>

namespace troupe::store {
namespace {

using Doubt = ServerChoice::Doubt;

Doubt doubt_after(bool was_synchronous, ServerRun run, Timeline timeline) {
  ServerChoice choice;
  EXPECT_EQ(choice.choose({0, {}, {10, 5}, {1, 1}}), 1U);
  choice.note_read(1, {}, was_synchronous);
  EXPECT_TRUE(choice.choose({1, {}, run, timeline}));
  return choice.doubt();
}

TEST(ServerChoice, ExpectsNoLossOnlyOfARestartOrASynchronousFailover) {
  EXPECT_EQ(doubt_after(false, {10, 5}, {1, 1}), Doubt::none);
  EXPECT_EQ(doubt_after(false, {11, 5}, {1, 1}), Doubt::loss_unlikely) << "a restart";
  EXPECT_EQ(doubt_after(true, {11, 5}, {1, 2}), Doubt::loss_unlikely);
  EXPECT_EQ(doubt_after(false, {11, 5}, {1, 2}), Doubt::loss_possible);
  EXPECT_EQ(doubt_after(true, {10, 6}, {1, 1}), Doubt::loss_possible) << "a restore";
  EXPECT_EQ(doubt_after(true, {11, 5}, {2, 2}), Doubt::loss_possible) << "a subscriber";
}

TEST(ServerChoice, TakesAnUnknownTimelineForAPromotion) {
  ServerChoice choice;
  EXPECT_TRUE(choice.choose({0, {}, {10, 5}}) && choice.choose({1, {}, {11, 5}}));
  EXPECT_EQ(choice.doubt(), Doubt::loss_possible);
}

TEST(ServerChoice, LetsNoSlowSearchUndoALaterChoice) {
  ServerChoice choice;
  EXPECT_EQ(choice.choose({0, {}, {10, 5}}), 1U);
  EXPECT_EQ(choice.choose({1, {}, {11, 5}}), 2U);
  EXPECT_EQ(choice.choose({1, {}, {11, 5}}), 2U);
  EXPECT_FALSE(choice.choose({1, {}, {10, 5}}));
}

TEST(ServerChoice, IsSettledOnlyByWhatWasReadFromItsServer) {
  constexpr std::chrono::milliseconds at_once{0};
  ServerChoice choice;
  EXPECT_TRUE(choice.choose({0, {}, {10, 5}}) && choice.await_settled(at_once));
  EXPECT_TRUE(choice.choose({1, {}, {11, 5}}));
  choice.settle(1, 70);
  EXPECT_FALSE(choice.await_settled(at_once));
  choice.settle(2, 80);
  EXPECT_TRUE(choice.await_settled(at_once));
  EXPECT_EQ(choice.epoch_min(), 80U);
}

}  // namespace
}  // namespace troupe::store
