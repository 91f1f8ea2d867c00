#include "actors/cell/parts/restarts.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

TEST(Restarts, PardonsACrashOfStoredWorkOnce) {
  Restarts restarts;
  restarts.note_crash({.is_stored_work = true});
  EXPECT_TRUE(restarts.take_pardon());
  EXPECT_FALSE(restarts.take_pardon());
  restarts.set_policy({.restart = Restart::temporary});
  restarts.note_crash({.is_stored_work = true});
  EXPECT_FALSE(restarts.take_pardon());
}

TEST(Restarts, SparesOnlyMailThatHasWaitedThroughAPause) {
  Restarts restarts;
  base::Random random{1};
  for (const FailureCause cause :
       {FailureCause::caller, FailureCause::caller_in_a_queue, FailureCause::caller}) {
    restarts.note_crash({.is_from_other = true});
    (void)restarts.decide({.queued = 1}, {}, random);
    EXPECT_EQ(restarts.cause(), cause);
    restarts.note_restart();
  }
}

TEST(Restarts, GivesUpAnActorThatNeverStartsUnderTheDefaultPolicy) {
  Restarts restarts;
  base::Random random{1};
  EXPECT_EQ(restarts.decide({}, {}, random).action, RestartTracker::Action::restart);
  EXPECT_EQ(restarts.decide({.never_starts = true}, {}, random).action,
            RestartTracker::Action::escalate);
}

}  // namespace
}  // namespace troupe::actors
