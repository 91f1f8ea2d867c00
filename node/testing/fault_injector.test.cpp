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
