#include <gtest/gtest.h>

#include "node/testing/cluster.hpp"

// Which actor stop(name) ends, if messages for the name are close to it.

namespace troupe::harness::stops {
namespace {

using namespace std::chrono_literals;

struct AddItem {
  using Reply = int;
  TROUPE_MESSAGE(AddItem)
};

class Cart : public actors::Actor {
 public:
  using Protocol = actors::Protocol<AddItem>;
  int on(const AddItem& /*unused*/) { return ++items_; }

 private:
  int items_ = 0;
};

void host_carts(node::Node& node) {
  if (node.id().name == "n2" || node.id().name == "n3") {
    node.host<Cart>("cart/*");
    node.host<Cart>("trolley");
  }
}

TEST(StopsByName, EndTheOlderActorAndSpareTheYounger) {
  troupe::testing::for_each_seed(10, [](std::uint64_t seed) {
    troupe::testing::Cluster cluster{seed, host_carts};
    cluster.start("n4");  // its first order comes before it has joined
    for (const char* node : {"n4", "n1", "n2", "n3"}) {
      for (const char* name : {seed % 2 == 0 ? "trolley" : "cart/2", "cart/1", "trolley"}) {
        SCOPED_TRACE(std::string{name} + " from " + node);
        const auto cart = cluster.node(node).find<Cart>(name);
        cluster.node(node).stop(name);
        cluster.node(node).stop(name);
        EXPECT_EQ(cluster.ask(cart, AddItem{}).value(), 1);
        cluster.run_for(500ms);
        EXPECT_EQ(cluster.ask(cart, AddItem{}).value(), 2);
        cluster.node(node).stop(name);
        cluster.run_for(500ms);
        EXPECT_EQ(cluster.ask(cluster.node("n1").find<Cart>(name), AddItem{}).value(), 1);
        cluster.node(node).stop(name);
        cluster.run_for(500ms);
      }
    }
  });
}

TEST(StopsByName, EndTheActorThatAnEarlierMessageStarts) {
  troupe::testing::for_each_seed(5, [](std::uint64_t seed) {
    troupe::testing::Cluster cluster{seed, host_carts};
    for (const std::string& node : cluster.nodes()) {
      const auto cart = cluster.node(node).find<Cart>("cart/1");
      EXPECT_EQ(cluster.ask(cart, AddItem{}).value(), 1) << "before " << node;
      cluster.node(node).stop("cart/1");
      cluster.run_for(500ms);
      EXPECT_EQ(cart.tell(AddItem{}), base::Outcome::accepted);
      cluster.node(node).stop("cart/1");
      cluster.run_for(500ms);
    }
  });
}

}  // namespace
}  // namespace troupe::harness::stops
