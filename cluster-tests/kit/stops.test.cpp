// A reference can reach another node before the news of who holds its slot.

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <utility>

#include "node/node_core.hpp"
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
  explicit Doorman(std::function<void(const AnyRef&)> function) : look(std::move(function)) {}
  void on(const Dismiss& m) {
    look(m.who);
    stop(m.who);
  }
  std::function<void(const AnyRef&)> look;
};

struct Visitor : Actor {
  using Protocol = troupe::Protocol<Enter>;
  Visitor(int* count, bool gives_name) : stopped(count), is_by_name(gives_name) {}
  void on(const Enter& /*unused*/) {
    const AnyRef own = is_by_name ? AnyRef{find<Visitor>(name())} : self();
    (void)find<Doorman>("doorman").tell(Dismiss{own});
  }
  void on_stop(ExitReason /*unused*/) override { ++*stopped; }
  int* stopped;
  bool is_by_name;
};

TEST(EarlyStops, ReachAnActorWhoseSlotHasJustBeenClaimed) {
  int early = 0;
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    const bool is_by_name = seed > 3;
    int stopped = 0;
    const auto prepare = [&](Node& node) {
      const std::function<void(const AnyRef&)> look = [&, &own = node](const AnyRef& who) {
        const registry::Record* const slot =
            own.core().hosting().claims().record_of(who.address().name);
        early +=
            is_by_name && (slot == nullptr || slot->state != registry::NameState::bound) ? 1 : 0;
      };
      node.host<Doorman>("doorman", {}, look);
      node.host<Visitor>("visitor/*", {}, &stopped, is_by_name);
    };
    testing::Cluster cluster{seed, prepare};
    ASSERT_TRUE(cluster.ask(cluster.find<Doorman>("doorman"), Enter{}).ok());
    for (int i = 0; i < 100; ++i) {
      ASSERT_TRUE(cluster.ask(cluster.find<Visitor>("visitor", i), Enter{}).ok());
    }
    cluster.run_for(std::chrono::seconds{5});
    EXPECT_EQ(stopped, 100) << seed;
  }
  EXPECT_GT(early, 0);
}

}  // namespace
}  // namespace troupe::early_stops
