#include "actors/jobs/prefetch.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class PrefetchTest : public ::testing::Test {
 protected:
  struct Times {
    base::Duration ran;
    base::Duration since_offer;
  };
  void end_jobs(int count, Times times) {
    for (int i = 0; i < count; ++i) {
      if (times.ran >= Prefetch::tiny_time || i % Prefetch::tiny_jobs_a_sample == 0) {
        prefetch.note_run(times.ran);
      }
      prefetch.note_end(times.since_offer);
    }
  }

  Prefetch prefetch;
};

TEST_F(PrefetchTest, FetchesFewerJobsTheLongerTheyTake) {
  EXPECT_EQ(prefetch.offers_a_worker(), 1U);
  end_jobs(100, {.ran = 1ms, .since_offer = 5ms});
  EXPECT_EQ(prefetch.offers_a_worker(), 64U);
  EXPECT_EQ(prefetch.burst_a_worker(), 0U);
  end_jobs(1, {.ran = 1ms, .since_offer = 50ms});
  EXPECT_EQ(prefetch.offers_a_worker(), 2U);
  end_jobs(1, {.ran = 1s, .since_offer = 1s});
  EXPECT_EQ(prefetch.offers_a_worker(), 1U);
}

TEST_F(PrefetchTest, SendsTinyJobsInBurstsAlthoughTheirSenderIsBusy) {
  end_jobs(200, {.ran = 5us, .since_offer = 50ms});
  EXPECT_EQ(prefetch.offers_a_worker(), 64U);
  EXPECT_EQ(prefetch.burst_a_worker(), 16U);
}

TEST_F(PrefetchTest, SendsNoBurstsIfAFewJobsAreLong) {
  for (int round = 0; round < 10; ++round) {
    end_jobs(50, {.ran = 5us, .since_offer = 1ms});
    EXPECT_EQ(prefetch.burst_a_worker(), 0U);
    end_jobs(1, {.ran = 20ms, .since_offer = 20ms});
  }
}

TEST_F(PrefetchTest, StopsWhenTheCrewGivesAJobBack) {
  end_jobs(200, {.ran = 5us, .since_offer = 1ms});
  prefetch.note_return();
  EXPECT_EQ(prefetch.offers_a_worker(), 1U);
  EXPECT_EQ(prefetch.burst_a_worker(), 0U);
}

}  // namespace
}  // namespace troupe::actors
