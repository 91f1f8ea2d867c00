#include "transport/keys/refusal_budget.hpp"

#include <gtest/gtest.h>

namespace troupe::transport {
namespace {

TEST(RefusalBudget, CountsWhatExceedsAPeriod) {
  const base::TimePoint start{};
  RefusalBudget budget;
  EXPECT_EQ(budget.renew(start), 0U);
  std::uint32_t lines = 0;
  for (int i = 0; i < 1'000; ++i) {
    lines += budget.take() ? 1U : 0U;
  }
  EXPECT_EQ(lines, RefusalBudget::lines_max);
  EXPECT_EQ(budget.renew(start + RefusalBudget::period / 2), 0U);
  EXPECT_FALSE(budget.take());
  EXPECT_EQ(budget.renew(start + RefusalBudget::period), 1'001 - RefusalBudget::lines_max);
  EXPECT_TRUE(budget.is_unused());
  EXPECT_TRUE(budget.take());
}

}  // namespace
}  // namespace troupe::transport
