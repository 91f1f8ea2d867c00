#include "base/cluster_release.hpp"

#include <gtest/gtest.h>

namespace troupe::base {
namespace {

TEST(ClusterRelease, ComparesItsOldestMember) {
  EXPECT_TRUE(ClusterRelease{Release::v0_6}.is_in_cluster());
  EXPECT_FALSE(ClusterRelease{Release::v0_6}.is_at_least(Release::v0_7));
  EXPECT_TRUE(ClusterRelease{Release::v0_7}.is_at_least(Release::v0_7));
}

TEST(ClusterRelease, HasNoReleaseWithoutACluster) {
  EXPECT_FALSE(ClusterRelease{}.is_in_cluster());
  EXPECT_FALSE(ClusterRelease{}.is_at_least(Release::v0_7));
}

}  // namespace
}  // namespace troupe::base
