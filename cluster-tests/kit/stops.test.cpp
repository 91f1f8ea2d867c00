// A reference can reach another node before the news of who holds its slot.

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

#include "node/testing/cluster.hpp"
#include "node/troupe.hpp"

namespace troupe::early_stops {
namespace {

struct Enter {
  TROUPE_MESSAGE(Enter)
};
struct Dismiss {
  AnyRef who;
  TROUPE_MESSAGE(Dismiss, who)
};

struct Doorman : Actor {
  using Protocol = troupe::Protocol<Enter, Dismiss>;
  static void on(const Enter& /*unused*/) {}
  void on(const Dismiss& m) { stop(m.who); }
};

struct Visitor : Actor {
  using Protocol = troupe::Protocol<Enter>;
  explicit Visitor(int* count) : stopped(count) {}
  void on(const Enter& /*unused*/) { (void)find<Doorman>("doorman").tell(Dismiss{self()}); }
  void on_stop(ExitReason /*unused*/) override { ++*stopped; }
  int* stopped;
};

TEST(EarlyStops, ReachAnActorWhoseSlotHasJustBeenClaimed) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    int stopped = 0;
    testing::Cluster cluster{seed, [&stopped](Node& node) {
                               node.host<Doorman>("doorman");
                               node.host<Visitor>("visitor/*", {}, &stopped);
                             }};
    ASSERT_TRUE(cluster.ask(cluster.find<Doorman>("doorman"), Enter{}).ok());
    for (int i = 0; i < 100; ++i) {
      ASSERT_TRUE(cluster.ask(cluster.find<Visitor>("visitor", i), Enter{}).ok());
    }
    cluster.run_for(std::chrono::seconds{5});
    EXPECT_EQ(stopped, 100) << seed;
  }
}

}  // namespace
}  // namespace troupe::early_stops
