#include <algorithm>
#include <chrono>
#include <cstdio>
#include <functional>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "bench/figure.hpp"
#include "bench/nodes/forked_cluster.hpp"
#include "bench/nodes/later_work.hpp"
#include "bench/nodes/measuring.hpp"
#include "bench/nodes/running_command.hpp"
#include "bench/nodes/works.hpp"
#include "troupe/troupe.hpp"

// The longest ask during `troupe ls`, `troupe state ls` and a drain, against the longest one
// without. Three nodes keep all actors awake. The first one asks random actors, one after another,
// and each ask saves. That includes the actors that the drain moves.

namespace troupe::bench {

namespace {
namespace stalls {

using namespace std::chrono_literals;

constexpr std::size_t window = 1'000;
constexpr double stall_ratio_max = 5;
constexpr double quiet_seconds = 10;

struct Bump {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(Bump)
};

class Saver : public Actor {
 public:
  using Protocol = troupe::Protocol<Bump>;
  std::int64_t on(const Bump&) { return ++count_; }

 private:
  std::int64_t count_ = 0;
  TROUPE_STATE(count_)
};

double longest_ask_ms(Node& node, int count, const std::function<bool()>& is_over) {
  base::Random random{1};
  double longest = 0;
  do {
    const Stopwatch watch;
    const auto saver = node.find<Saver>("saver", random.below(static_cast<std::uint64_t>(count)));
    require(saver.ask(Bump{}, 1min).get().ok(), "an actor does not answer");
    longest = std::max(longest, watch.seconds() * 1e3);
  } while (!is_over());
  return longest;
}

double longest_ask_ms(Node& node, int count, double seconds) {
  const Stopwatch watch;
  return longest_ask_ms(node, count, [&] { return watch.seconds() >= seconds; });
}

void compare(const ForkedCluster& cluster, int count) {
  Node& node = cluster.node();
  // Slots may move ten seconds after the last node has come, and their actors then sleep.
  longest_ask_ms(node, count, 2 * quiet_seconds);
  ask_each(count, window, [&](int i) { return node.find<Saver>("saver", i).ask(Bump{}, 1min); });
  longest_ask_ms(node, count, quiet_seconds / 2);  // until the store has caught up
  const double without = longest_ask_ms(node, count, quiet_seconds);
  print_figure("without", without, "ms");
  bool is_met = true;
  const auto during = [&](const char* phase, std::vector<std::string> words, int lines) {
    words.insert(words.begin(), {"-s", cluster.address(1), "-q", "-o", "name"});
    RunningCommand command{std::move(words)};
    const Stopwatch watch;
    const double longest = longest_ask_ms(node, count, [&] { return command.has_ended(); });
    const double seconds = watch.seconds();
    require(command.printed_lines() == lines, "the output of troupe is not complete");
    is_met = is_met && longest <= stall_ratio_max * without;
    std::printf("%s %.1f ms, ratio %.2f (at most %.0f), in %.1f s\n", phase, longest,
                longest / without, stall_ratio_max, seconds);
    std::fflush(stdout);
  };
  during("ls", {"ls", "saver/"}, count);
  during("state-ls", {"state", "ls", "saver/"}, count);
  during("drain", {"node", "drain", "n2"}, 1);
  require(is_met, "a ratio is above its bound");
}

}  // namespace stalls
}  // namespace

void measure_stalls(const Arguments& arguments) {
  using namespace stalls;
  const ForkedCluster cluster{{arguments.store},
                              [](Node& node, int) { node.host<Saver>("saver/*", {.idle = 24h}); }};
  const LaterWork later{arguments};
  compare(cluster, arguments.count);
  later.count();
  cluster.end();
}

}  // namespace troupe::bench
