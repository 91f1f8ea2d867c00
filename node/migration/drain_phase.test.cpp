#include "node/migration/drain_phase.hpp"

#include <gtest/gtest.h>

#include <array>

namespace troupe::node {
namespace {

constexpr std::array all_drain_phases{
    DrainPhase::none,    DrainPhase::announced, DrainPhase::turn,     DrainPhase::handlers,
    DrainPhase::jobs,    DrainPhase::crews,     DrainPhase::handover, DrainPhase::answers,
    DrainPhase::clients, DrainPhase::departure, DrainPhase::left};

TEST(DrainPhases, NeverGoBackOrRepeat) {
  for (const DrainPhase present : all_drain_phases) {
    for (const DrainPhase next : all_drain_phases) {
      EXPECT_TRUE(next > present || !may_follow(present, next));
    }
  }
}

TEST(DrainPhases, LeadToTheDepartureFromEachPhaseOfARunningDrain) {
  for (const DrainPhase present : all_drain_phases) {
    EXPECT_EQ(may_follow(present, DrainPhase::departure),
              present > DrainPhase::none && present < DrainPhase::departure);
  }
}

TEST(DrainPhases, LetAnOnlyHostHandOverOnlyAfterItsCrews) {
  EXPECT_TRUE(may_follow(DrainPhase::turn, DrainPhase::handover));
  EXPECT_FALSE(may_follow(DrainPhase::handlers, DrainPhase::handover));
  EXPECT_FALSE(may_follow(DrainPhase::jobs, DrainPhase::handover));
  EXPECT_TRUE(may_follow(DrainPhase::crews, DrainPhase::handover));
}

TEST(DrainCourse, RunsFromItsAnnouncementUntilTheNodeHasLeft) {
  DrainCourse course;
  EXPECT_FALSE(course.is_running() || course.is_before_handover());
  for (const DrainPhase next : all_drain_phases) {
    if (next != DrainPhase::none) {
      course.enter(next);
      EXPECT_EQ(course.is_running(), next != DrainPhase::left);
      EXPECT_EQ(course.is_before_handover(), next < DrainPhase::handover);
    }
  }
}

TEST(DrainCourseDeathTest, EndsTheProgramAtAStepOutOfOrder) {
  DrainCourse course;
  EXPECT_DEATH(course.enter(DrainPhase::answers), "in their order");
}

}  // namespace
}  // namespace troupe::node
