// bench-members: what the registries of 10 and of 100 simulated nodes send, for each node.

#include <cstdio>
#include <string>

#include "bench/figure.hpp"
#include "registry/testing/simulation.hpp"

namespace {

using namespace std::chrono_literals;
using troupe::registry::testing::Simulation;

void simulate(int nodes) {
  troupe::registry::ClusterOptions options;
  options.seeds = {"tcp://n1"};
  Simulation cluster{1, options, {.proves_death = false}};
  const auto report = [&](const char* what) {
    cluster.run_for(10s);
    cluster.check_converged();
    troupe::bench::require(cluster.problems().empty(), "the nodes do not agree");
    std::printf("%3d nodes, 10 s %-18s %6.1f messages, %5.1f requests to the store\n", nodes, what,
                cluster.traffic.messages / nodes, cluster.traffic.store_requests / nodes);
    cluster.traffic = {};
  };
  for (int number = 1; number <= nodes; ++number) {
    cluster.start_node("n" + std::to_string(number));
    cluster.run_for(50ms);
  }
  cluster.run_for(15s);
  cluster.traffic = {};
  report("idle:");
  cluster.start_node("new");
  report("with a new node:");
  cluster.crash("n2", true);
  report("with a dead node:");
}

}  // namespace

int main() {
  simulate(10);
  simulate(100);
}
