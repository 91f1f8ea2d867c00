#include "node/hosting/root_retries.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

class RootRetriesTest : public WithCatalog {
 protected:
  /// Gives the root up once more, and returns the seconds until its retry.
  std::int64_t backoff() {
    const registry::TreeName root{.name = "solo", .order = orders.size() + 1, .failure = "a bug"};
    std::int64_t seconds = 0;
    for (; orders.size() < root.order && seconds < 100; ++seconds) {
      retries.on_given_up(root);
      pass(1s);
    }
    return seconds;
  }
  void pass(base::Duration time) {
    clock.set(clock.now() + time);
    system.timers().run_due(clock.now());
  }

  std::vector<std::uint64_t> orders;
  RootRetries retries{system,
                      [this](const registry::TreeEvent& event) { orders.push_back(event.order); }};
};

TEST_F(RootRetriesTest, TryOnceForEachFailureWithABoundedBackoffThatResets) {
  EXPECT_LE(backoff(), 6);
  EXPECT_GE(backoff(), 8);
  for (int i = 0; i < 6; ++i) {
    EXPECT_LE(backoff(), 36);
  }
  pass(RootRetries::stable_after);
  EXPECT_LE(backoff(), 6);
  EXPECT_EQ(orders, (std::vector<std::uint64_t>{1, 2, 3, 4, 5, 6, 7, 8, 9}));
}

}  // namespace
}  // namespace troupe::node::lone
