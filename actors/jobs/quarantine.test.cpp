#include "actors/jobs/quarantine.hpp"

#include <gtest/gtest.h>

#include "actors/jobs/testing/sites_test.hpp"
#include "actors/observe/work_counters.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class QuarantineTest : public testing::SitesTest {
 protected:
  /// The site b replies to a job that has failed at the site a.
  void succeed_after_a() {
    blame.note_end("b", *begin("b", job(2, {"a"})), RunReport::State::replied);
  }
  /// The seconds at which the site a gets a job, and fails it.
  std::string probes_within(int seconds) {
    std::string text;
    for (int second = 0; second < seconds; ++second, pass(1s)) {
      if (takers(job()) == "abc") {
        text += std::to_string(second) + " ";
        fail("a");
      }
    }
    return text;
  }
};

TEST_F(QuarantineTest, ALastRetryWaitsForABetterSiteAsLongAsOneHasWorkers) {
  fail("a");
  EXPECT_EQ(takers(job(2)), "abc");
  EXPECT_EQ(takers(job(3), 10h), "bc");
  workers["b"] = workers["c"] = Site::Workers::absent;
  EXPECT_EQ(takers(job(3)), "abc");
}

TEST_F(QuarantineTest, ABadSiteGetsEverRarerProbesUntilOneSucceeds) {
  fail("a", 3);
  succeed_after_a();
  EXPECT_EQ(told, "a");
  EXPECT_EQ(probes_within(100), "0 1 3 7 15 31 61 91 ");
  succeed("a");
  EXPECT_EQ(takers(job(3)), "abc");
  EXPECT_EQ(told, "");
}

TEST_F(QuarantineTest, BadInputsBlameNoSite) {
  succeed("b");
  fail("a", 4);
  EXPECT_EQ(told, "") << "nothing has succeeded since";
  succeed("b");
  EXPECT_EQ(told, "") << "a has not had such a job";
  fail("b");
  fail("a");
  EXPECT_EQ(told, "") << "b fails too";
}

TEST_F(QuarantineTest, ASiteIsBlamedIfAnotherSucceedsBetweenItsFailures) {
  fail("a", 3);
  succeed("b");
  fail("a");
  EXPECT_EQ(told, "a");
}

TEST_F(QuarantineTest, AnIdlePoolStopsNamingASiteButStaysWaryOfIt) {
  const auto book = std::make_shared<WorkCounters>();
  blame.set_listener([book](const auto& sites) { book->set_quarantined("pool", sites); });
  fail("a", 3);
  succeed_after_a();
  EXPECT_EQ(book->quarantined(clock.now())["pool"], std::vector<std::string>{"a"});
  pass(Quarantine::shown_time);
  EXPECT_TRUE(book->quarantined(clock.now()).empty());
  EXPECT_EQ(takers(job(3)), "bc");
  fail("a");
  EXPECT_EQ(book->quarantined(clock.now()).size(), 1U);
}

TEST_F(QuarantineTest, ProbesAreRarerWhileJobsAreLong) {
  auto long_run = begin("b");
  pass(1h);
  fail("a", 3);
  EXPECT_EQ(probes_within(300), "0 1 3 7 15 31 63 127 255 ");
  long_run.reset();
  EXPECT_EQ(probes_within(40), "1 31 ");
}

TEST_F(QuarantineTest, OnlyALaterRunThatOutlastsTheFailuresClearsASite) {
  const auto earlier = begin("a");
  pass(1min);
  const SiteRun failing = *begin("a");
  pass(10s);
  blame.note_end("a", failing, RunReport::State::timed_out);
  blame.note_end("a", *earlier, RunReport::State::replied);
  const auto later = begin("a");
  pass(40s);
  EXPECT_EQ(takers(job(3)), "bc");
  pass(1s);
  EXPECT_EQ(takers(job(3)), "abc");
}

TEST_F(QuarantineTest, NoSiteIsLeftOutIfAllFailAndEachMayShowThatItIsOver) {
  for (const char* site : {"a", "b", "c"}) {
    fail(site, 100);
  }
  EXPECT_EQ(takers(job(3)), "abc");
  EXPECT_EQ(told, "");
  succeed("b");
  EXPECT_EQ(takers(job(3)), "abc");
  fail("a");
  pass(1h);
  EXPECT_EQ(takers(job(3)), "bc");
}

TEST_F(QuarantineTest, NorIsTheOnlyOneWithAHandler) {
  fail("a", 4);
  remove("b");
  remove("c");
  add("d", {.handles = [](std::uint32_t type) { return type == 7; }});
  EXPECT_TRUE(takers(job(3)).starts_with("a"));
  EXPECT_TRUE(blame.quarantine().is_between_probes("a", 7, clock.now()));
}

TEST_F(QuarantineTest, OneBadJobNeitherBeginsNorEndsAQuarantine) {
  fail("a", 4);
  succeed_after_a();
  fail("b", 100, job(2, {"b"}));
  fail("c", 100, job(2, {"c"}));
  EXPECT_EQ(told, "a");
  EXPECT_EQ(takers(job(3)), "bc");
}

TEST_F(QuarantineTest, ALastRetryAvoidsTheWholeHostUntilAJobSucceedsThere) {
  for (const char* site : {"h:1", "h:2", "h:3"}) {
    add(site);
  }
  fail("h:1");
  EXPECT_EQ(takers(job(3)), "abc");
  succeed("h:2");
  EXPECT_EQ(takers(job(3)), "abch:2h:3");
}

TEST_F(QuarantineTest, APoolThatHasMovedLearnsOfABadSiteFromTheJobs) {
  for (const char* site : {"a", "b", "c"}) {
    remove(site);
  }
  JobOffer last = job(3, {"a"});
  blame.note_offer(last);
  add("a");
  EXPECT_EQ(takers(last), "") << "the others may be on their way";
  pass(2s);
  EXPECT_EQ(takers(last), "a");
  add("b");
  EXPECT_EQ(takers(last), "b");
}

}  // namespace
}  // namespace troupe::actors
