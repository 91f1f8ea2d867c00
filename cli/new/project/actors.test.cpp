// Three whole nodes in one thread, with a simulated network, disk and clock. A failure prints its
// seed, and TROUPE_SEED=n repeats it.
#include "actors.hpp"

#include <iostream>
#include <sstream>
#include <troupe/cluster_testing.hpp>

#include "host_actors.hpp"

using namespace std::chrono_literals;

template <class Reply, class Wanted>
void expect(const troupe::AskResult<Reply>& got, const Wanted& wanted,
            int line = __builtin_LINE()) {
  if (got.ok() && got.value() == wanted) {
    return;
  }
  std::ostringstream text;
  text << "line " << line << ": ";
  if (!got.ok()) {
    text << got.error().text();
  } else if constexpr (requires { text << got.value() << wanted; }) {
    text << "the reply is " << got.value() << ", not " << wanted;
  } else {
    text << "the reply is wrong";
  }
  throw troupe::testing::Failure{text.str()};
}

void cart_keeps_each_item_once(std::uint64_t seed) {
  troupe::testing::Cluster cluster{seed, host_actors};
  const auto cart = cluster.find<Cart>("cart", "ada");

  cluster.begin_faults();  // nodes fail just when they have run a handler
  for (int items = 1; items <= 10; ++items) {
    const Add tea{.id = std::to_string(items), .item = "tea", .cents = 500};
    expect(cluster.ask(cart, tea, 1min), items);  // simulated time passes at once
    expect(cluster.ask(cart, tea, 1min), items);  // a repeated request adds nothing
  }
  cluster.end_faults();
  expect(cluster.ask(cart, GetTotal{}), 6000);
}

int main() try {
  troupe::testing::for_each_seed(20, cart_keeps_each_item_once);
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}
