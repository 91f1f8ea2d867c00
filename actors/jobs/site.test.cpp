#include "actors/jobs/site.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

TEST(Site, HasARunForAsLongAsItIsHeld) {
  const base::TimePoint start{};
  Site site{{}, start};
  auto first = site.begin({start, 3});
  for (int i = 0; i < 100; ++i) {
    (void)site.begin({start + 1s, 2});
  }
  const auto last = site.begin({start + 2s});
  EXPECT_EQ(site.oldest_run(), start);
  EXPECT_EQ(site.oldest_run(start + 1s), start + 2s);
  EXPECT_EQ(site.oldest_run(start + 3s), base::time_never);
  EXPECT_EQ(site.suspicion(), 3);
  first.reset();
  EXPECT_EQ(site.suspicion(), 0);
}

TEST(Site, TellsItsHostByItsName) {
  EXPECT_EQ(host_of_site("gpu-1:4711#a:b"), "gpu-1:");
  EXPECT_EQ(host_of_site("n1#7"), "");
}

}  // namespace
}  // namespace troupe::actors
