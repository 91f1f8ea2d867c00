#include "gateway/api/shared_asks.hpp"

#include <gtest/gtest.h>

namespace troupe::node::gateway {
namespace {

TEST(SharedAsks, GivesNoWaiterAnAnswerThatCameBeforeIt) {
  SharedAsks<char, int> asks;
  const auto first = asks.join('a', 1);
  EXPECT_EQ(asks.join('a', 2), nullptr);
  EXPECT_NE(asks.join('b', 3), nullptr);
  first->is_answered = true;
  const auto second = asks.join('a', 4);
  ASSERT_NE(second, nullptr);
  EXPECT_EQ(asks.finish('a', *first), (std::vector{1, 2}));
  EXPECT_EQ(asks.join('a', 5), nullptr);
  EXPECT_EQ(asks.finish('a', *second), (std::vector{4, 5}));
  EXPECT_NE(asks.join('a', 6), nullptr);
}

}  // namespace
}  // namespace troupe::node::gateway
