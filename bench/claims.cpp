#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "bench/figure.hpp"
#include "bench/steps.hpp"
#include "node/node_core.hpp"
#include "troupe/troupe.hpp"

// How long three nodes of one machine need to claim many names together, each with a new actor.

namespace troupe::bench {

namespace {

constexpr int nodes = 3;

class Quiet : public Actor {
 public:
  using Protocol = troupe::Protocol<>;
};

/// A node in a process of its own. Its steps end when it is ready, and when it has its names.
void run_node(int number, const std::string& folder, std::uint64_t names, int parent) {
  const auto address = [](int of) { return "tcp://127.0.0.1:" + std::to_string(7460 + of); };
  Config config;
  config.name = "n" + std::to_string(number);
  config.listen = address(number);
  config.seeds = {address(0), address(1), address(2)};
  config.store = folder;
  config.log_level = base::LogLevel::warn;
  Node node{config};
  node.host<Quiet>("quiet");
  node.wait_until_ready(std::chrono::seconds{30}).value();
  Steps::next_step(parent);
  std::atomic<std::uint64_t> left{names};
  for (std::uint64_t i = 0; i < names; ++i) {
    node.core().hosting().start_kind("quiet", {.name = config.name + "/" + std::to_string(i)},
                     [&](const auto& row) {
                       require(row.ok(), "a name was not claimed");
                       if (--left == 0) {
                         left.notify_one();
                       }
                     });
  }
  for (std::uint64_t now = left; now != 0; now = left) {
    left.wait(now);
  }
  Steps::next_step(parent);
  std::_Exit(0);
}

void run(const std::string& folder, std::uint64_t names) {
  const Steps steps{nodes, [&](int number, int parent) {
                      run_node(number, folder, (names + nodes - 1) / nodes, parent);
                    }};
  steps.wait_for_all();
  const Stopwatch watch;
  steps.begin();
  steps.wait_for_all();
  print_figure("claims", watch.seconds(), "s");
  steps.begin();
}

}  // namespace

}  // namespace troupe::bench

int main(int argc, char** argv) {
  if (argc != 3) {
    std::fprintf(stderr, "usage: bench-claims FOLDER NAMES\n");
    return 64;
  }
  troupe::bench::run(argv[1], std::strtoull(argv[2], nullptr, 10));
  return 0;
}
