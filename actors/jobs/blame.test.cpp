#include "actors/jobs/blame.hpp"

#include <gtest/gtest.h>

#include "actors/jobs/testing/sites_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class BlameTest : public testing::SitesTest {
 protected:
  static JobOffer lost(std::uint32_t losses, std::uint32_t attempt) {
    JobOffer offer = job(attempt);
    offer.losses = losses;
    return offer;
  }
  JobOffer stopped(std::uint32_t attempt, base::Duration calendar_error = {}) {
    JobOffer offer = job(attempt);
    offer.interrupted = {clock.wall_now() - 1h, clock.wall_now() + calendar_error};
    blame.note_offer(offer);
    return offer;
  }
  JobHold hold_of(const JobOffer& offer) { return blame.hold_of(offer, clock.now(), clock.now()); }
};

TEST_F(BlameTest, ARetryLeavesASiteOrHostOnlyForAFreeWorker) {
  add("h:1");
  add("h:2");
  EXPECT_EQ(takers(job(2, {"a", "h:1"})), "abch:1h:2");
  workers["b"] = Site::Workers::free;
  EXPECT_EQ(takers(job(2, {"a", "h:1"})), "bc");
}

TEST_F(BlameTest, ASiteRunsOneSuspectBesideOrdinaryJobsAndWeakOnesShareLater) {
  const auto weak = begin("a", lost(1, 3));
  auto strong = begin("b", lost(2, 3));
  EXPECT_EQ(takers(lost(1, 2)), "abc");
  EXPECT_EQ(takers(lost(1, 3), 1h), "c") << "the sites have only just come";
  pass(Blame::suspect_wait);
  EXPECT_EQ(takers(lost(1, 3), Blame::suspect_wait - 1s), "c");
  EXPECT_EQ(takers(lost(1, 3), Blame::suspect_wait), "ac");
  EXPECT_EQ(takers(lost(2, 3), 1h), "c");
  strong.reset();
  EXPECT_EQ(takers(lost(2, 3)), "bc");
}

TEST_F(BlameTest, AJobWithItsOwnProcessIsNoSuspect) {
  add("d", {.has_own_processes = true});
  JobOffer offer = lost(2, 3);
  const auto run = blame.note_start("d", offer, clock.now());
  EXPECT_TRUE(offer.forgives_losses);
  EXPECT_EQ(takers(lost(2, 3)), "abcd");
}

TEST_F(BlameTest, AStoppedJobWaitsForARestartedSiteButNotForEver) {
  add("d", {.started = clock.wall_now() - 10s});  // after a crash
  const JobOffer offer = stopped(2, 24h);
  EXPECT_EQ(hold_of(offer), JobHold::deployment);
  pass(Blame::replacement_wait - 1s);
  add("e", {.started = clock.wall_now()});
  EXPECT_EQ(takers(offer), "e");
  pass(1s);
  EXPECT_EQ(takers(offer), "abcde");
}

TEST_F(BlameTest, ItDoesNotWaitIfTheNewSitesCameFirst) {
  add("d", {.started = clock.wall_now() - 10s});
  for (const char* site : {"a", "b", "c"}) {
    remove(site);
  }
  EXPECT_EQ(takers(stopped(2)), "d");
  EXPECT_EQ(takers(stopped(3)), "");
}

TEST_F(BlameTest, AHoldIsNamedWhileAWorkerIsFreeAndEndsByACommandOrAnOption) {
  fail("a", 3);
  JobOffer offer = job(3);
  EXPECT_EQ(hold_of(offer), JobHold::none);
  workers["a"] = Site::Workers::free;
  EXPECT_EQ(hold_of(offer), JobHold::failing_site);
  offer.is_released = true;
  EXPECT_EQ(takers(offer), "abc");
  blame.set_enabled(false);
  EXPECT_EQ(takers(stopped(3)), "abc");
  EXPECT_EQ(told, "");
}

}  // namespace
}  // namespace troupe::actors
