// Three whole nodes in one thread, with a simulated network, disk and clock. A failure prints its
// seed, and TROUPE_SEED=n repeats it.
#include "actors.hpp"

#include <iostream>
#include <troupe/cluster_testing.hpp>

#include "host_actors.hpp"

using namespace std::chrono_literals;

template <class Reply, class Wanted>
void expect(const troupe::AskResult<Reply>& got, const Wanted& wanted,
            int line = __builtin_LINE()) {
  if (!got.ok() || got.value() != wanted) {
    throw troupe::testing::Failure{"line " + std::to_string(line) + ": " +
                                   (got.ok() ? "the reply is wrong" : got.error().text())};
  }
}

void cart_outlives_every_node(std::uint64_t seed) {
  troupe::testing::Cluster cluster{seed, host_actors};
  const auto cart_from = [&](const char* node) {
    return cluster.node(node).find<Cart>("cart", "ada");
  };
  const Add tea{.id = "1", .item = "tea", .cents = 500};
  expect(cluster.ask(cart_from("n1"), tea), 1);

  for (const char* node : {"n1", "n2", "n3"}) {
    cluster.kill(node);
    cluster.run_for(10s);  // simulated time passes at once
    cluster.start(node);
    cluster.run_for(10s);
    expect(cluster.ask(cart_from(node), tea), 1);  // a repeated request adds nothing
    expect(cluster.ask(cart_from(node), GetTotal{}), 600);
  }
}

int main() try {
  troupe::testing::for_each_seed(5, cart_outlives_every_node);
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}
