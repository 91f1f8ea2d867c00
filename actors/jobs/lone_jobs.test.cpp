#include "actors/jobs/lone_jobs.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

TEST(LoneJobs, AreMorePatientAfterFurtherLossesAndWithTheirLastAttempt) {
  const auto patience = [](std::uint32_t losses, bool is_last) {
    JobOffer offer;
    offer.job.attempts = is_last ? 1 : 0;
    offer.losses = losses;
    return LoneJobs::patience_of(offer);
  };
  EXPECT_EQ(patience(0, true), 0s);
  EXPECT_EQ(patience(1, false), 30s);
  EXPECT_EQ(patience(1, true), 5min);
  EXPECT_EQ(patience(2, true), 5min);
  EXPECT_EQ(patience(1'000, false), 1h);
}

TEST(LoneJobs, TakeOneSiteAtATimeFromTheOtherJobs) {
  const base::TimePoint now{};
  LoneJobs lone;
  EXPECT_TRUE(lone.try_to_clear("a", now));
  EXPECT_FALSE(lone.try_to_clear("b", now));
  lone.end_clearing();
  lone.hold("a", now + 30s);
  EXPECT_TRUE(lone.is_held("a", now + 29s));
  EXPECT_FALSE(lone.try_to_clear("b", now + 29s));
  EXPECT_FALSE(lone.is_held("a", now + 30s));
  EXPECT_TRUE(lone.try_to_clear("b", now + 30s));
  lone.release("b");
  EXPECT_TRUE(lone.try_to_clear("c", now + 30s));
}

}  // namespace
}  // namespace troupe::actors
