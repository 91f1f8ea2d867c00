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
  for (int items = 2; items <= 10; items += 2) {
    const Add tea{.id = "tea " + std::to_string(items), .item = "tea", .cents = 500};
    const Add jam{.id = "jam " + std::to_string(items), .item = "jam", .cents = 500};
    // Some bugs show only if a request comes while another one is under way.
    auto adding_tea = cart.ask(tea, 1min);
    auto adding_jam = cart.ask(jam, 1min);
    const auto with_jam = adding_jam.get();  // simulated time passes at once
    const int with_tea = with_jam.value() == items ? items - 1 : items;
    expect(adding_tea.get(), with_tea);
    expect(cluster.ask(cart, tea, 1min), with_tea);  // a repeated request adds nothing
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
