// A program that uses the cluster without being a node: @NAME@-client [SERVERS]
#include <iostream>
#include <troupe/client.hpp>

#include "actors.hpp"

int main(int argc, char** argv) try {
  troupe::Client cluster{argc > 1 ? argv[1] : ""};  // else TROUPE_SERVER, or this machine

  const auto total = cluster.find<Cart>("cart", "ada").ask(GetTotal{}).get();
  std::cout << "ada's cart costs " << total.value() << " cents\n";

  // A batch is stored, and the workers of all nodes share its jobs. It outlives this program.
  std::vector<AddTax> prices;
  for (std::int64_t cents = 5; cents <= 5'000; cents += 5) {
    prices.push_back({cents});
  }
  std::int64_t sum = 0;
  for (const auto& done : cluster.submit<Pricer>("pricers", prices, {.attempts = 3})) {
    sum += done.reply.value();  // as the jobs finish; done.index tells which one
  }
  std::cout << prices.size() << " prices add up to " << sum << " cents\n";
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
