#include "node/hosting/down_names.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

using DownNamesTest = WithHosting;

TEST_F(DownNamesTest, ReportOnlyStartedNamesThatAreDownAndBoundTheirText) {
  give(Order::start, "solo");
  for (std::size_t i = 0; i < DownNames::named_max + 2; ++i) {
    give(Order::start, "lost" + std::to_string(i));
  }
  for (int second = 0; second < 60; ++second) {
    run_for(1s);
    ASSERT_EQ(hosting.down_names().report(), "");
  }
  run_for(3s);
  const std::string text = hosting.down_names().report();
  EXPECT_NE(text.find("'lost0' (no node hosts it)"), std::string::npos) << text;
  EXPECT_NE(text.find(", and 2 more"), std::string::npos) << text;
  EXPECT_EQ(text.find("solo"), std::string::npos) << text;
  EXPECT_EQ(hosting.down_names().obstacle_of("lost0"), "no node hosts it");
  EXPECT_EQ(hosting.down_names().obstacle_of("never-started"), "");
}

}  // namespace
}  // namespace troupe::node::lone
