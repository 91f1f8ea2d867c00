#include "node/names/steadiness.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <vector>

#include "base/clock.hpp"
#include "registry/member.hpp"

namespace troupe::node {
namespace {

/// The first of three members.
class SteadinessOfANode : public ::testing::Test {
 protected:
  SteadinessOfANode() {
    for (const char* name : {"n1", "n2", "n3"}) {
      members.push_back({.id = {name, 1}, .state = registry::MemberState::up});
    }
    steadiness.note_joined(now);
  }

  void lose_life() {
    steadiness.note_lost_life(members.front().id, members, now);
    ++members.front().id.incarnation;
  }
  void flap_after(int seconds) {
    now += std::chrono::seconds{seconds};
    lose_life();
    steadiness.note_joined(now);
  }
  [[nodiscard]] bool is_unsteady_after(int seconds) const {
    return steadiness.is_unsteady(members, now + std::chrono::seconds{seconds});
  }

  Steadiness steadiness;
  std::vector<registry::Member> members;
  base::TimePoint now{};
};

TEST_F(SteadinessOfANode, EndsWithItsSecondLostIncarnationForHalfAMinute) {
  flap_after(10);
  EXPECT_FALSE(is_unsteady_after(0));
  flap_after(120);
  EXPECT_TRUE(is_unsteady_after(29));
  EXPECT_FALSE(is_unsteady_after(30));
  flap_after(121);
  EXPECT_FALSE(is_unsteady_after(0));
}

TEST_F(SteadinessOfANode, IgnoresIncarnationsThatNeverJoined) {
  lose_life();
  flap_after(1);
  EXPECT_FALSE(is_unsteady_after(0));
}

TEST_F(SteadinessOfANode, OutlastsAFaultOfMostNodes) {
  flap_after(10);
  ++members.back().id.incarnation;
  flap_after(10);
  EXPECT_FALSE(is_unsteady_after(0));
}

TEST_F(SteadinessOfANode, ReturnsWhenTheSteadyOnesAreGone) {
  flap_after(10);
  flap_after(10);
  members.back().state = registry::MemberState::down;
  EXPECT_FALSE(is_unsteady_after(0));
}

}  // namespace
}  // namespace troupe::node
