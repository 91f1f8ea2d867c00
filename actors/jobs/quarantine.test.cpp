#include "actors/jobs/quarantine.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class QuarantineTest : public ::testing::Test {
 protected:
  using Sites = std::vector<std::string>;

  QuarantineTest() {
    quarantine.set_listener([this](const std::string& text) { told = text; });
    for (const char* site : {"a#1", "b#1", "c#1"}) {
      quarantine.add_site(site);
    }
  }
  static JobOffer job(Sites failed_at = {}, bool is_last = false) {
    JobOffer offer;
    offer.job.attempts = is_last ? 1 : 0;
    offer.failed_at = std::move(failed_at);
    return offer;
  }
  void fail(const std::string& site, int jobs = 1, const Sites& failed_at = {}) {
    for (int i = 0; i < jobs; ++i) {
      quarantine.note_end(site, failed_at, RunReport::State::failed, now);
    }
  }
  void succeed(const std::string& site, const Sites& failed_at = {}) {
    quarantine.note_end(site, failed_at, RunReport::State::replied, now);
  }
  void make_a_bad() {
    fail("a#1", 3);
    succeed("b#1", {"a#1"});
  }
  /// The sites that may begin the job.
  std::string takers(const JobOffer& offer, base::Duration waited = {}) const {
    std::string names;
    for (const char* site : {"a#1", "b#1", "c#1"}) {
      names += quarantine.admits(site, offer, now - waited, now) ? name_of_site(site) : "";
    }
    return names;
  }

  base::TimePoint now = base::TimePoint{} + 24h;
  std::string told;
  Quarantine quarantine;
};

TEST_F(QuarantineTest, ARetryWaitsForAnotherSiteButNotForEver) {
  succeed("a#1");
  fail("a#1");
  EXPECT_EQ(takers(job()), "abc");
  EXPECT_EQ(takers(job({"a#1"})), "bc");
  EXPECT_EQ(takers(job({"a#1"}), Quarantine::retry_wait), "abc");
  EXPECT_EQ(takers(job({"a#1", "b#1", "c#1"})), "abc");
}

TEST_F(QuarantineTest, ARetryAvoidsASiteThatFailsOtherJobs) {
  fail("a#1", 100);
  fail("b#1", 100);
  EXPECT_EQ(takers(job({"a#1"})), "c");
  now += 1s;
  EXPECT_EQ(takers(job({"a#1"}, true), 59s), "c");
  EXPECT_EQ(takers(job({"a#1"}, true), 60s), "abc");
  EXPECT_EQ(told, "") << "no job has shown that it can succeed";
}

TEST_F(QuarantineTest, ABadSiteGetsEverRarerProbesUntilOneSucceeds) {
  make_a_bad();
  EXPECT_EQ(told, "a");
  std::string seconds;
  for (int second = 0; second < 100; ++second, now += 1s) {
    EXPECT_EQ(quarantine.is_between_probes("a#1", 0, now), takers(job()) == "bc");
    if (takers(job()) == "abc") {
      seconds += std::to_string(second) + " ";
      quarantine.note_start("a#1", job(), now);
    }
  }
  EXPECT_EQ(seconds, "1 2 4 8 16 32 62 92 ");
  succeed("a#1");
  EXPECT_EQ(takers(job()), "abc");
  EXPECT_EQ(told, "");
}

TEST_F(QuarantineTest, ALastAttemptIsAProbeOnlyIfItIsTheFirstToo) {
  make_a_bad();
  now += 10s;
  EXPECT_EQ(takers(job({}, true)), "bc");
  now += 1min;
  EXPECT_EQ(takers(job({}, true)), "abc");
  EXPECT_EQ(takers(job({"b#1"}, true), 1h), "bc");
}

TEST_F(QuarantineTest, NoSiteIsLeftOutIfAllFail) {
  make_a_bad();
  now += Quarantine::success_time;
  fail("a#1");
  fail("b#1", 3);
  fail("c#1", 3);
  EXPECT_EQ(takers(job()), "abc");
  EXPECT_EQ(told, "");
}

TEST_F(QuarantineTest, NorIsTheOnlyOneWithAHandler) {
  quarantine.add_site("b#1", {7});
  make_a_bad();
  quarantine.remove_site("c#1", now);
  EXPECT_TRUE(quarantine.admits("a#1", job(), now, now));
  EXPECT_TRUE(quarantine.is_between_probes("a#1", 7, now));
}

TEST_F(QuarantineTest, NeitherOneBadJobNorAnOutageCountsAgainstASite) {
  fail("a#1");
  fail("a#1", 100, {"a#1"});
  succeed("b#1", {"a#1"});
  EXPECT_EQ(told, "");
  for (const char* site : {"a#1", "b#1", "c#1"}) {
    fail(site, 100);
  }
  now += 1s;
  succeed("b#1", {"a#1", "c#1"});
  succeed("b#1", {"a#1", "c#1"});
  EXPECT_EQ(told, "");
  EXPECT_EQ(takers(job()), "abc");
}

}  // namespace
}  // namespace troupe::actors
