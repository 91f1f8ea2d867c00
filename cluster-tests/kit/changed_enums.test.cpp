// A roll to a version with another enum ends as on real nodes.

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "node/testing/cluster.hpp"

// Outside of the namespace troupe, whose enums are not recorded.
namespace changed_enums {
namespace v1 {
enum class Step { open, paid };
}
namespace appended {
enum class Step { open, paid, cancelled };
}
namespace inserted {
enum class Step { open, cancelled, paid };
}

namespace {

using troupe::testing::Cluster;

struct Settle {
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Settle)
};
struct IsSettled {
  using Reply = bool;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(IsSettled)
};
using OrderProtocol = troupe::actors::Protocol<Settle, IsSettled>;

template <class Step>
struct Order : troupe::actors::Actor {
  using Protocol = OrderProtocol;
  void on(const Settle&) { step = Step::paid; }
  [[nodiscard]] bool on(const IsSettled&) const { return step == Step::paid; }
  Step step = Step::open;
  TROUPE_STATE(step)
};
template <class Step>
void host_orders(troupe::node::Node& node) {
  node.host<Order<Step>>("order/*");
}

TEST(ChangedEnums, AnEnumeratorAtTheEndRollsBothWaysThroughFaults) {
  troupe::testing::for_each_seed(5, [](std::uint64_t seed) {
    Cluster cluster{seed, host_orders<v1::Step>};
    const auto order = cluster.find<OrderProtocol>("order", 1);
    const auto is_settled = [&] {
      EXPECT_TRUE(cluster.ask(order, IsSettled{}, std::chrono::minutes{1}).value());
    };
    ASSERT_TRUE(cluster.ask(order, Settle{}).ok());
    cluster.begin_faults();
    cluster.roll(host_orders<appended::Step>, is_settled);
    cluster.roll(host_orders<v1::Step>, is_settled);
    cluster.end_faults(is_settled);
  });
}

TEST(ChangedEnums, AnInsertedEnumeratorFailsTheRollAndLeavesTheOldNodesAtWork) {
  Cluster cluster{1, host_orders<v1::Step>};
  const auto order = cluster.find<OrderProtocol>("order", 1);
  ASSERT_TRUE(cluster.ask(order, Settle{}).ok());
  std::string why;
  try {
    cluster.roll(host_orders<inserted::Step>);
  } catch (const troupe::testing::Failure& failure) {
    why = failure.what();
  }
  EXPECT_NE(why.find("write `cancelled = 2, paid = 1`"), std::string::npos) << why;
  EXPECT_TRUE(cluster.ask(order, IsSettled{}, std::chrono::minutes{1}).value());
}

}  // namespace
}  // namespace changed_enums
