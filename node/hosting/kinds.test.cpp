#include "node/hosting/kinds.hpp"

#include <gtest/gtest.h>

#include <map>
#include <string>

namespace troupe::node {
namespace {

struct LimiterArguments {
  int days = 0;
  int amount = 0;
  TROUPE_MESSAGE(LimiterArguments, days, amount)
};
struct Limiter : actors::Actor {
  using Protocol = actors::Protocol<>;
  explicit Limiter(LimiterArguments /*unused*/) {}
};

TEST(ArgumentsOfAKind, AreRefusedIfAFieldMayHaveBeenRenamed) {
  Kinds kinds;
  ASSERT_TRUE((kinds.add<Limiter, LimiterArguments>("limiter").ok()));
  const auto takes = [&kinds](const std::string& field) {
    const std::map<std::string, int> stored{{"days", 7}, {field, 500}};
    return kinds.find("limiter")->prepare(base::to_wire(stored)).ok();
  };
  EXPECT_TRUE(takes("amount"));
  EXPECT_FALSE(takes("cents"));
}

}  // namespace
}  // namespace troupe::node
