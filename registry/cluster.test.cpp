#include "registry/cluster.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <ostream>
#include <string>
#include <vector>

#include "registry/names/store_state.hpp"
#include "registry/testing/simulation.hpp"

namespace troupe::registry {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::Faults;
using testing::Simulation;
using testing::World;

/// TROUPE_SEED repeats one seed and prints its events. TROUPE_TEST_SEEDS sets their number.
std::uint64_t from_environment(const char* variable, std::uint64_t otherwise) {
  const char* const text = std::getenv(variable);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 0);
}

std::uint64_t seed_count(std::uint64_t otherwise) {
  return from_environment("TROUPE_TEST_SEEDS", from_environment("TROUPE_SEEDS", otherwise));
}

struct Outcome {
  std::vector<std::string> problems;
  std::uint64_t steps = 0;
  std::uint64_t starts = 0;
};

/// Runs the work and the faults of a seed.
Outcome run_seed(std::uint64_t seed, World world = {}, NamesOptions names = {},
                 bool trace = false) {
  base::Random random{seed};
  world.proves_death = random.chance(0.5);
  world.has_own_stores = random.chance(0.3);
  ClusterOptions options;
  options.seeds = {"tcp://n1", "tcp://n2", "tcp://n3"};
  options.names = names;
  Simulation simulation{seed, options, world};
  simulation.trace = trace;
  const Faults faults{.crash = random.chance(0.7),
                      .silent_crash = random.chance(0.4),
                      .freeze = random.chance(0.4),
                      .leave = random.chance(0.5),
                      .flap = random.chance(0.5),
                      .link_down = random.chance(0.4),
                      .start_fails = random.chance(0.5),
                      .partition = random.chance(0.6),
                      .store_down = random.chance(0.4),
                      .store_late = random.chance(0.5),
                      .power_cut = random.chance(0.2)};
  simulation.run_random(3 + random.below(5), faults, seconds{12},
                        seconds{world.leases.empty() ? 12 : 30});
  return {simulation.problems(), simulation.steps(), simulation.starts()};
}

TEST(Cluster, EndsALifeWhoseIncarnationAnEarlierProcessHad) {
  const base::NodeId self{"n1", 7};
  for (const std::uint64_t earlier_requests : {0U, 3U}) {
    StoreState store;
    for (std::uint64_t number = 1; number <= earlier_requests; ++number) {
      store.apply(self, {.number = number});
    }
    Cluster cluster{{self, "tcp://n1", {}}, {}, base::Random{1}};
    base::TimePoint now{seconds{1}};
    Effects effects = cluster.start(now);
    while (!effects.store) {
      now = std::max(now, cluster.next_tick());
      effects = cluster.tick(now);
    }
    store.apply(self, *effects.store);
    store.apply(self, *effects.store);  // its own request, repeated
    effects = cluster.on_store(store.answer(self, *effects.store), now);
    EXPECT_EQ(std::ranges::any_of(effects.events,
                                  [](const Event& each) { return std::holds_alternative<SelfDown>(each); }),
              earlier_requests > 0);
  }
}

/// One of eight blocks of seeds, which run in parallel.
class ClusterSimulation : public ::testing::TestWithParam<std::uint64_t> {};
constexpr std::uint64_t blocks = 8;
#ifdef __SANITIZE_ADDRESS__
constexpr std::uint64_t seeds_default = 100;  // ten times slower
#else
constexpr std::uint64_t seeds_default = 500;
#endif

TEST_P(ClusterSimulation, KeepsItsPromisesDuringRandomFaults) {
  const std::uint64_t only = from_environment("TROUPE_SEED", 0);
  const std::uint64_t last = only != 0 ? only : seed_count(seeds_default);
  std::uint64_t steps = 0;
  std::uint64_t starts = 0;
  for (std::uint64_t seed = only != 0 ? only : 1; seed <= last && !HasFailure(); ++seed) {
    if (seed % blocks != GetParam()) {
      continue;
    }
    const Outcome outcome = run_seed(seed, {}, {}, only != 0);
    steps += outcome.steps;
    starts += outcome.starts;
    for (const std::string& problem : outcome.problems) {
      ADD_FAILURE() << problem << "\n  replay: TROUPE_SEED=" << seed
                    << " registry-tests --gtest_filter=*ClusterSimulation*";
    }
  }
  RecordProperty("events", std::to_string(steps));
  RecordProperty("starts", std::to_string(starts));
}

TEST_P(ClusterSimulation, KeepsItsPromisesWhenNodesWantDifferentLeases) {
  const std::uint64_t only = from_environment("TROUPE_SEED", 0);
  const std::uint64_t last = only != 0 ? only : seed_count(seeds_default / 16);
  const std::vector<std::vector<base::Duration>> mixtures{
      {lease_min}, {lease_min, lease_min, seconds{8}}, {milliseconds{1500}, seconds{3}, seconds{6}}};
  for (std::uint64_t seed = only != 0 ? only : 1; seed <= last && !HasFailure(); ++seed) {
    if (seed % blocks == GetParam()) {
      const World world{.leases = mixtures[seed % mixtures.size()]};
      EXPECT_EQ(run_seed(seed, world, {}, only != 0).problems, std::vector<std::string>{})
          << "replay: TROUPE_SEED=" << seed << " registry-tests --gtest_filter=*DifferentLeases*";
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, ClusterSimulation, ::testing::Range(std::uint64_t{0}, blocks));

/// Each rule is needed: without it, the simulation finds a broken promise. `seed` is the first that
/// does. If a change moves it, the next ones are tried.
struct MissingRule {
  std::string name;
  std::uint64_t seed;
  World world{};
  NamesOptions names{};
};

void PrintTo(const MissingRule& rule, std::ostream* out) {
  *out << rule.name;
}

class WithoutARule : public ::testing::TestWithParam<MissingRule> {};

TEST_P(WithoutARule, TheSimulationFindsABrokenPromise) {
  const MissingRule& rule = GetParam();
  std::uint64_t seed = rule.seed;
  while (run_seed(seed, rule.world, rule.names).problems.empty()) {
    ASSERT_LT(++seed, rule.seed + 500) << "no seed notices it";
  }
  RecordProperty("seed", std::to_string(seed));
}

INSTANTIATE_TEST_SUITE_P(
    Rules, WithoutARule,
    ::testing::Values(MissingRule{"LeaseBeforeEachTurn", 63, {.checks_lease = false}},
                      MissingRule{"LeaseCountsFromSending", 341, {.counts_from_sending = false}},
                      MissingRule{
                          "MarginOfTheOthers", 1147, {}, {.takeover_after = NamesOptions{}.lease}},
                      MissingRule{"StoresWaitForEarlierLeases", 63, {.waits_for_leases = false}},
                      MissingRule{"EndedLivesAreRefused", 77, {.rules = {.refuses_ended = false}}},
                      MissingRule{"RequestsAreCarriedOutOnce", 153, {.rules = {.once = false}}},
                      // Each of these two covers for the other.
                      MissingRule{"PutsCompareAndHoldersAreGuarded",
                                  7,
                                  {.rules = {.compares = false, .guards_holders = false}}}),
    [](const auto& rule) { return rule.param.name; });

/// Prints what each node sends in 10 s, and returns the messages of an idle one.
double messages_of_one_among(std::uint64_t nodes) {
  ClusterOptions options;
  options.seeds = {"tcp://n1"};
  Simulation cluster{1, options, {.proves_death = false}};
  const auto report = [&](const char* what) {
    cluster.run_for(seconds{10});
    EXPECT_EQ(cluster.problems(), std::vector<std::string>{});
    const Simulation::Traffic all = std::exchange(cluster.traffic, {});
    const auto size = static_cast<double>(nodes);
    std::printf("%.0f nodes, %s: %.0f messages, %.0f requests to the store\n", size, what,
                all.messages / size, all.store_requests / size);
    return all.messages / size;
  };
  for (std::uint64_t number = 1; number <= nodes; ++number) {
    cluster.start_node("n" + std::to_string(number));
    cluster.run_for(milliseconds{50});
  }
  cluster.run_for(seconds{10});
  cluster.traffic = {};
  const double idle = report("idle");
  cluster.start_node("new");
  report("one joins");
  cluster.crash("n2", true);
  report("one dies");
  EXPECT_EQ(std::ranges::count_if(cluster.cluster("new").members(), is_live),
            static_cast<std::ptrdiff_t>(nodes));
  return idle;
}

TEST(Traffic, OfAnIdleNodeDoesNotGrowWithTheCluster) {
  EXPECT_LE(messages_of_one_among(from_environment("TROUPE_NODES", 20)),
            1.2 * messages_of_one_among(10));
}

}  // namespace
}  // namespace troupe::registry
