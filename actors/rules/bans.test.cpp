#include "actors/rules/bans.hpp"

#include <gtest/gtest.h>

#include <algorithm>

namespace troupe::actors {
namespace {

using base::ProcessDeath;

ProcessDeath message(std::uint32_t fingerprint, bool is_own = false) {
  return {.actor = "a", .message = "M", .fingerprint = fingerprint, .is_own = is_own};
}
bool is_banned(const ProcessDeath& work, const std::vector<ProcessDeath>& deaths) {
  return std::ranges::any_of(bans_after(deaths), [&](const Ban& ban) { return ban.covers(work); });
}

TEST(Bans, NeedTwoDeathsOfAMessage) {
  EXPECT_FALSE(is_banned(message(1), {message(0), message(0)}));
  EXPECT_TRUE(is_banned(message(1), {message(0), message(1)}));
  EXPECT_FALSE(is_banned(message(2), {message(0), message(1), message(2)}));
  EXPECT_TRUE(is_banned(message(2), {message(0), message(1), message(2), message(2)}));
}

TEST(Bans, SpareBystanders) {
  const std::vector deaths{message(0), message(1), message(1), message(1)};
  EXPECT_EQ(bans_after(deaths).size(), 1U);
  EXPECT_FALSE(is_banned(message(2), deaths));
  EXPECT_FALSE(is_banned({.actor = "b", .message = "M", .fingerprint = 1}, deaths));
  EXPECT_FALSE(is_banned({.actor = "a", .message = "N", .fingerprint = 1}, deaths));
  EXPECT_FALSE(is_banned({.actor = "a"}, deaths));
}

TEST(Bans, GiveUpAChildAndNotItsParent) {
  const ProcessDeath start{.actor = "a", .child = "Helper"};
  EXPECT_FALSE(is_banned(start, {start}));
  EXPECT_TRUE(is_banned(start, {start, start}));
  EXPECT_FALSE(is_banned({.actor = "a"}, {start, start}));
}

TEST(Bans, StopATimerWhoseMessagesDiffer) {
  EXPECT_FALSE(is_banned(message(3, true), {message(0), message(1, true)}));
  const std::vector deaths{message(0), message(1, true), message(2, true)};
  EXPECT_TRUE(is_banned(message(3, true), deaths));
  EXPECT_FALSE(is_banned(message(3), deaths));
}

}  // namespace
}  // namespace troupe::actors
