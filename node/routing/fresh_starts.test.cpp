#include "node/routing/fresh_starts.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

constexpr base::TimePoint late{std::chrono::hours{1}};

TEST(FreshStarts, KeepsANameUntilShortlyAfterItIsRecorded) {
  FreshStarts fresh;
  const auto start = fresh.add("plant");
  fresh.expire(late);
  fresh.note_recorded("plant", start, late);
  fresh.expire(late);
  EXPECT_TRUE(fresh.contains("plant"));
  fresh.expire(late + FreshStarts::grace);
  EXPECT_FALSE(fresh.contains("plant"));
}

TEST(FreshStarts, FollowsTheLastOrder) {
  FreshStarts fresh;
  fresh.note_recorded("plant", fresh.add("plant"), {});
  (void)fresh.add("plant");
  fresh.expire(late);
  EXPECT_TRUE(fresh.contains("plant"));
  fresh.remove("plant");
  EXPECT_FALSE(fresh.contains("plant"));
}

}  // namespace
}  // namespace troupe::node
