#include <sys/prctl.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "bench/child.hpp"
#include "bench/figure.hpp"
#include "bench/steps.hpp"
#include "troupe/troupe.hpp"

// The longest ask during `troupe ls`, `troupe state ls` and a drain, against the longest one
// without. Three nodes keep all actors awake. The first one asks random actors, one after another,
// and each ask saves. That includes the actors that the drain moves.

namespace troupe::bench {

namespace {

using namespace std::chrono_literals;

constexpr int nodes = 3;
constexpr std::size_t window = 1'000;
constexpr double gate = 5;
constexpr double quiet_seconds = 10;

struct Deposit {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(Deposit)
};

class Account : public Actor {
 public:
  using Protocol = troupe::Protocol<Deposit>;
  std::int64_t on(const Deposit&) { return ++balance_; }

 private:
  std::int64_t balance_ = 0;
  TROUPE_STATE(balance_)
};

struct Setup {
  std::string store;
  std::uint64_t actors = 0;
  std::uint64_t first_port = 0;

  [[nodiscard]] std::string address(int node) const {
    return "tcp://127.0.0.1:" + std::to_string(first_port + static_cast<std::uint64_t>(node));
  }
};

void fill(Node& node, std::uint64_t actors) {
  std::deque<Ask<std::int64_t>> open;
  for (std::uint64_t next = 0; next < actors || !open.empty(); open.pop_front()) {
    while (next < actors && open.size() < window) {
      open.push_back(node.find<Account>("account", next++).ask(Deposit{}, 1min));
    }
    require(open.front().get().ok(), "an account does not answer");
  }
}

double longest_ask_ms(Node& node, const Setup& setup, const std::function<bool()>& is_over) {
  base::Random random{1};
  double longest = 0;
  do {
    const Stopwatch watch;
    const auto account = node.find<Account>("account", random.below(setup.actors));
    require(account.ask(Deposit{}, 1min).get().ok(), "an account does not answer");
    longest = std::max(longest, watch.seconds() * 1e3);
  } while (!is_over());
  return longest;
}

double longest_ask_ms(Node& node, const Setup& setup, double seconds) {
  const Stopwatch watch;
  return longest_ask_ms(node, setup, [&] { return watch.seconds() >= seconds; });
}

/// In the first node. Each phase ends when the parent has run its command.
bool measure(Node& node, const Setup& setup, int parent) {
  // Slots may move ten seconds after the last node has come, and their actors then sleep.
  longest_ask_ms(node, setup, 2 * quiet_seconds);
  fill(node, setup.actors);
  longest_ask_ms(node, setup, quiet_seconds / 2);  // until the store has caught up
  const double without = longest_ask_ms(node, setup, quiet_seconds);
  print_figure("without", without, "ms");
  bool is_met = true;
  for (const char* phase : {"ls", "state-ls", "drain"}) {
    char byte = 0;
    require(write(parent, &byte, 1) == 1, "the parent has ended");
    const Stopwatch watch;
    const double longest =
        longest_ask_ms(node, setup, [&] { return recv(parent, &byte, 1, MSG_DONTWAIT) >= 0; });
    is_met = is_met && longest <= gate * without;
    std::printf("%s %.1f ms, ratio %.2f (gate %.0f), in %.1f s\n", phase, longest,
                longest / without, gate, watch.seconds());
    std::fflush(stdout);
  }
  return is_met;
}

[[noreturn]] void run_node(int number, const Setup& setup, int parent) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  Config config;
  config.name = "n" + std::to_string(number);
  config.listen = setup.address(number);
  config.seeds = {setup.address(0), setup.address(1), setup.address(2)};
  config.store = setup.store;
  config.drain_timeout = 2min;
  config.log_level = base::LogLevel::warn;
  Node node{config};
  node.host<Account>("account/*", {.idle = 24h});
  require(node.wait_for_nodes(nodes, 30s), "the nodes do not meet");
  if (number > 0) {
    std::_Exit(node.run());
  }
  require(measure(node, setup, parent), "a ratio is above the gate");
  Steps::next_step(parent);
  std::_Exit(0);
}

[[noreturn]] void run(const Setup& setup) {
  const Steps others{nodes - 1,
                     [&](int number, int parent) { run_node(number + 1, setup, parent); }};
  const Steps asker{1, [&](int, int parent) { run_node(0, setup, parent); }};
  const std::string program =
      std::filesystem::read_symlink("/proc/self/exe").replace_filename("troupe");
  const auto lines_of = [&](std::vector<std::string> command) {
    command.insert(command.begin(), {program, "-s", setup.address(1), "-q", "-o", "name"});
    asker.wait_for_all();
    const ChildResult result = run_child(command, 10min);
    asker.begin();
    require(result.failure.empty(), result.failure.c_str());
    return static_cast<std::uint64_t>(std::ranges::count(result.output, '\n'));
  };
  const std::uint64_t listed = lines_of({"ls", "account/"});
  require(listed == setup.actors, ("ls shows " + std::to_string(listed) + " actors").c_str());
  require(lines_of({"state", "ls", "account/"}) == setup.actors, "state ls leaves out states");
  require(lines_of({"node", "drain", "n2"}) == 1, "the drain has no result");
  asker.wait_for_all();
  std::_Exit(0);  // the nodes end with this process
}

}  // namespace

}  // namespace troupe::bench

int main(int argc, char** argv) {
  const std::uint64_t actors = argc > 2 ? std::strtoull(argv[2], nullptr, 10) : 0;
  if (actors == 0 || argc > 4) {
    std::fprintf(stderr, "usage: bench-stalls EMPTY_FOLDER_OR_URL ACTORS [FIRST_PORT]\n");
    return 64;
  }
  troupe::bench::run({argv[1], actors, argc > 3 ? std::strtoull(argv[3], nullptr, 10) : 7480});
}
