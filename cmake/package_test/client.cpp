// Asks the demo's pool at TROUPE_SERVER, and gives it a batch.
#include <iostream>
#include <troupe/client.hpp>

struct Square {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;
  std::int64_t number = 0;
  TROUPE_MESSAGE(Square, number)
};
class Squarer;

int main() {
  const troupe::Client cluster;
  std::int64_t sum = cluster.find<Squarer>("squares").ask(Square{1}).get().value();
  for (const auto& done : cluster.submit<Squarer>("squares", std::vector<Square>{{4}, {5}})) {
    sum += done.reply.value();
  }
  std::cout << sum << '\n';
}
