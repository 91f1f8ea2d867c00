#include "jobs/admin/work_scan.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

TEST(SenderHash, IsTheSameInAllReleases) {
  EXPECT_EQ(sender_hash("café/7"), 0x638ED7D1D4AC81DFU);
}

}  // namespace
}  // namespace troupe::node
