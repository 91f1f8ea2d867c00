#include "node/hosting/stop_order.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

class StopOrderTest : public WithCatalog {
 protected:
  void drain(registry::TreeStrategy strategy) {
    for (const char* name : {"solo", "solo/a", "solo/b"}) {
      ASSERT_EQ(add(name), 1);
      family.names.push_back({.name = name, .strategy = strategy});
    }
    order.begin_drain(2s);
    catalog.begin_drain([](const std::string& /*kind*/) { return false; });
    run_for(StopOrder::news_time);
  }
  bool may_end(const std::string& name) {
    return order.awaited_by(family, *family.find(name)) == nullptr;
  }

  registry::Tree family;
  StopOrder order{parts};
};

TEST_F(StopOrderTest, EndsTheLastOneOfAGroupFirst) {
  drain(registry::TreeStrategy::rest_for_one);
  EXPECT_FALSE(may_end("solo") || may_end("solo/a"));
  ASSERT_TRUE(may_end("solo/b"));
  catalog.hand_over("solo/b");
  run_for(100ms);
  EXPECT_TRUE(may_end("solo/a"));
  EXPECT_FALSE(may_end("solo"));
}

TEST_F(StopOrderTest, GivesUpTheOrderWhenTheTimeIsNearlyOver) {
  drain(registry::TreeStrategy::one_for_all);
  run_for(1500ms);
  EXPECT_FALSE(may_end("solo"));
  run_for(150ms);
  EXPECT_TRUE(may_end("solo"));
}

TEST_F(StopOrderTest, HoldsUpNoChildOfOneForOne) {
  drain(registry::TreeStrategy::one_for_one);
  EXPECT_TRUE(may_end("solo") && may_end("solo/a"));
}

TEST_F(StopOrderTest, HoldsUpNoNameThatMoves) {
  registry::Member other = cluster.self();
  other.id = {"n2", 2};
  hosted.add({cluster.self(), other});
  drain(registry::TreeStrategy::rest_for_one);
  EXPECT_TRUE(may_end("solo") && may_end("solo/a"));
}

}  // namespace
}  // namespace troupe::node::lone
