#include "node/testing/fault_injector.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include "actors/testing/failure.hpp"
#include "node/testing/cluster.hpp"
#include "node/testing/planted_bugs.hpp"

namespace troupe::planted {
namespace {

constexpr int sales_under_faults = 10;

bool sells_rightly(Bug bug, const std::string& key, std::uint64_t seed, std::size_t nodes = 3) {
  Outside outside{bug};
  testing::Cluster cluster{seed, host_shops(outside), nodes};
  const auto shop = cluster.find<Shop>("shop", key);
  cluster.begin_faults();
  for (int i = 0; i < sales_under_faults; ++i) {
    EXPECT_TRUE(cluster.ask(shop, Sell{std::to_string(i)}, std::chrono::minutes{1}).ok());
  }
  cluster.end_faults();
  return cluster.ask(cluster.find<Till>("till", key), Count{}).value() == sales_under_faults &&
         outside.mailed_codes.size() <= sales_under_faults;
}

TEST(AimedFaults, FindEachBugUnderEachName) {
  for (const Bug bug : {Bug::tell, Bug::early_effect, Bug::timer, Bug::unlisted_field}) {
    for (const char* key : {"7", "ada", "bob"}) {
      std::uint64_t seed = 1;
      while (seed <= 10 && sells_rightly(bug, key, seed)) {
        ++seed;
      }
      EXPECT_LE(seed, 10U) << "bug " << static_cast<int>(bug) << " in shop/" << key;
    }
  }
}

TEST(AimedFaults, LetACorrectProgramPassOnAnyNumberOfNodes) {
  testing::for_each_seed(10, [](std::uint64_t seed) {
    EXPECT_TRUE(sells_rightly(Bug::none, "ada", seed, 1 + seed % 5));
  });
}

struct Chore {
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Chore)
};

class Helper : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Chore>;
  actors::Task<void> on(Chore /*unused*/) { co_await delay(std::chrono::milliseconds{100}); }
};

class Foreman : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Sell, Count>;
  std::uint64_t on(const Sell& /*unused*/) {
    deliver(find<Till>("till", 1), Book{}, {.attempts = 3});
    deliver(find<Helper>("helpers"), Chore{}, {.attempts = 3});
    return 0;
  }
  void on(const actors::Undelivered& /*unused*/) { ++given_up_; }
  [[nodiscard]] int on(const Count& /*unused*/) const { return given_up_; }

 private:
  int given_up_ = 0;
  TROUPE_STATE(given_up_)
};

TEST(AimedFaults, LeaveCorrectWorkOneOfThreeAttempts) {
  testing::for_each_seed(20, [](std::uint64_t seed) {
    Outside outside;
    testing::Cluster cluster{seed, [&outside](node::Node& node) {
                               host_shops(outside)(node);
                               node.host<Foreman>("foreman");
                               node.host<Helper>("helpers", {.workers = 2});
                             }};
    const auto foreman = cluster.find<Foreman>("foreman");
    cluster.begin_faults();
    for (int i = 0; i < 2 * sales_under_faults; ++i) {
      EXPECT_TRUE(cluster.ask(foreman, Sell{std::to_string(i)}, std::chrono::minutes{1}).ok());
    }
    cluster.end_faults();
    EXPECT_EQ(cluster.ask(foreman, Count{}).value(), 0);
  });
}

TEST(AimedFaults, RepeatWithTheSeed) {
  const auto codes_of = [](std::uint64_t seed) {
    Outside outside{Bug::early_effect};
    testing::Cluster cluster{seed, host_shops(outside)};
    cluster.begin_faults();
    for (int i = 0; i < sales_under_faults; ++i) {
      (void)cluster.ask(cluster.find<Shop>("shop", 1), Sell{std::to_string(i)},
                        std::chrono::minutes{1});
    }
    return outside.mailed_codes;
  };
  EXPECT_EQ(codes_of(3), codes_of(3));
  EXPECT_NE(codes_of(3), codes_of(4));
}

TEST(AimedFaults, RefuseAReferenceThatTheyMayKill) {
  Outside outside;
  testing::Cluster cluster{1, host_shops(outside)};
  const auto shop = cluster.node("n1").find<Shop>("shop", 1);
  cluster.begin_faults();
  EXPECT_THROW((void)cluster.ask(shop, Sell{"1"}), testing::Failure);
}

}  // namespace
}  // namespace troupe::planted
