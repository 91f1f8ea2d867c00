#include "base/cluster_release.hpp"

#include <gtest/gtest.h>

namespace troupe::base {
namespace {

TEST(ClusterRelease, ComparesItsOldestMember) {
  const ClusterRelease release{Release::v0_3};
  EXPECT_TRUE(release.is_at_least(Release::v0_3));
  EXPECT_FALSE(release.is_before(Release::v0_3));
  EXPECT_FALSE(release.is_at_least(Release::v0_4));
  EXPECT_TRUE(release.is_before(Release::v0_4));
}

TEST(ClusterRelease, IsNeitherOldNorNewWithoutACluster) {
  EXPECT_FALSE(ClusterRelease{}.is_at_least(Release::v0_2));
  EXPECT_FALSE(ClusterRelease{}.is_before(Release::v0_4));
}

TEST(ClusterRelease, TakesNoUnknownVersionForAnOldOne) {
  EXPECT_TRUE(is_version_before_0_3("0.1.0"));
  EXPECT_TRUE(is_version_before_0_3("0.2.7"));
  for (const char* text : {"", "0.3.0", "0.20.0", "1.0.2"}) {
    EXPECT_FALSE(is_version_before_0_3(text)) << text;
  }
}

}  // namespace
}  // namespace troupe::base
