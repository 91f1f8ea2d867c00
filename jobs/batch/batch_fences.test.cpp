#include "jobs/batch/batch_fences.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

TEST(BatchFences, CoverAPrefixUntilEachOfItsCancelsIsOverOrOutOfTime) {
  constexpr base::TimePoint now{1h};
  BatchFences fences;
  fences.set({1, "film/", 20s}, now);
  fences.set({2, "film/", 10s}, now);
  EXPECT_FALSE(fences.covers("films", now));
  fences.set({1, "film/", 0s}, now);
  EXPECT_TRUE(fences.covers("film/7", now + 9s));
  EXPECT_FALSE(fences.covers("film/7", now + 10s));
}

}  // namespace
}  // namespace troupe::node
